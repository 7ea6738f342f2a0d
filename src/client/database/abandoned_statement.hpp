// Ends the backend of a statement that outlasted its limit. The server does not notice a closed
// connection while a commit waits for a synchronous standby, so each retry would take another slot.
#pragma once

struct pg_conn;

namespace ql3 {

// What ConnectionOptions::on_notice gets, in any language of the server, for a commit that ended
// without the confirmation of its standby.
inline constexpr char standby_wait_ended[] =
    "canceling wait for synchronous replication: the commit may not have been replicated";

// For the whole process. It adds up to two seconds to a call that times out.
// `waits_for_standby` is false if the process commits only locally.
void cancel_abandoned_statements(bool waits_for_standby = true);
bool commits_wait_for_standby();

// Whether a cancel request would go to a pooler. PgBouncer 1.18 to 1.20 can crash on one that a
// slow server holds up, so it must be sent only where a commit can wait for a standby.
bool cancels_through_pooler(const pg_conn* connection);

// Does nothing without cancel_abandoned_statements(). Close the connection afterwards, because the
// request may still arrive.
void end_abandoned_statement(pg_conn* connection);

}  // namespace ql3
