// What keeps ql3 from recovering jobs: the pause of a kind, or the park of one job.
#pragma once

#include "cli/oncall/query.hpp"

namespace ql3::cli::oncall {

struct Hold {
  std::string token;  // differs from that of every earlier hold of the kind or the job
  std::string reason;
  std::string origin;  // "by alice at 2027-01-01 10:00:00 UTC"; empty if that is not known

  // The reason, and the origin in parentheses.
  std::string text() const;
};

// Also for no hold, so that a form can state that it has shown none.
std::string token_of(const std::optional<Hold>& hold);

// A query for the hold @id@ of @kind@ in the tables ql3_watch_* of the schema @home@. An empty ID
// means the pause. A watcher can store a hold before its event, so their reasons are compared.
inline constexpr const char* shared_hold_query = R"sql(
SELECT h.token::text, h.reason, e.actor, to_char(e.at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS')
  FROM @home@.ql3_watch_holds AS h
  LEFT JOIN LATERAL (
         SELECT actor, at, reason FROM @home@.ql3_watch_events
          WHERE kind = h.kind AND coalesce(id, '') = h.id AND action IN ('pause', 'park')
          ORDER BY event_id DESC LIMIT 1) AS e ON e.reason = h.reason
 WHERE h.kind = @kind@ AND h.id = @id@)sql";

// From the rows of such a query.
std::optional<Hold> hold_in(const std::vector<Row>& rows);

// The same from the extension. Nothing also if this login cannot read its views. Throws StoreError.
std::optional<Hold> read_hold(Connection& control, const std::string& kind, const std::string& id);

// Resumes the kind or releases the job, unless another hold has replaced that of the token.
// Returns whether it did. Throws StoreError.
bool end_hold(Connection& control, const std::string& kind, const std::string& id,
              const std::string& token, const std::string& reason);

}  // namespace ql3::cli::oncall
