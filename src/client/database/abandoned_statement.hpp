// Ends the backend of a statement that outlasted its limit. The server does not notice a closed
// connection while a commit waits for a synchronous standby, so each retry would take another slot.
#pragma once

struct pg_conn;

namespace ql3 {

// What ConnectionOptions::on_notice gets, in any language of the server, for a commit that ended
// without the confirmation of its standby.
inline constexpr char standby_wait_ended[] =
    "canceling wait for synchronous replication: the commit may not have been replicated";

// For the whole process. It adds up to a second to a call that times out.
void cancel_abandoned_statements();

// Does nothing unless the above was called. Close the connection afterwards, because the request
// may still arrive.
void end_abandoned_statement(pg_conn* connection);

}  // namespace ql3
