#include "cli/queue_db/wrappers.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/queue_db/script.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

// A table that has never had a row is empty on disk, so a watcher's queues cost no further query.
constexpr const char* recovery_tables_query = R"(
SELECT n.nspname, left(c.relname, -length('_recovery')), pg_get_userbyid(c.relowner)
  FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
 WHERE c.relname LIKE '%recovery' AND c.relname ~ '^ql3_[a-z0-9_]+_recovery$'
   AND c.relkind = 'r' AND c.relpersistence = 'p'
   AND pg_relation_size(c.oid) > 0
   AND EXISTS (SELECT FROM pg_proc
                WHERE proname = (left(c.relname, -length('_recovery')) || '_is_attached')::name
                  AND (pronamespace, proowner) = (c.relnamespace, c.relowner)))";

// Each statement sees what a check has committed while this waited for its lock.
std::string change_as_owner(const SourceName& source) {
  return "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '10s';" +
         set_local_role(source.owner);
}

}  // namespace

void find_recovery_by_wrappers(Connection& queue, std::vector<SourceName>& sources) {
  if (sources.empty()) return;
  const Result tables = query_pinned(queue, recovery_tables_query);
  std::vector<OwnersQuery> queries;
  std::vector<std::string> names;
  for (int row = 0; row < tables.rows(); ++row) {
    // The login may run the code of the sources' owners, and of no other role.
    const std::string owner(tables.text(row, 2));
    if (std::ranges::count(sources, owner, &SourceName::owner) == 0) continue;
    const std::string prefix =
        fmt::format("{}.{}", presets::sql_identifier(tables.text(row, 0)), tables.text(row, 1));
    names.push_back(prefix + "_recovery");
    queries.push_back(
        {owner,
         fmt::format("SELECT kind FROM {0}_recovery WHERE NOT {0}_is_attached(kind)", prefix)});
  }
  for (const QueryRow& row : query_each(queue, queries, 1)) {
    for (SourceName& source : sources) {
      if (source.kind == row.fields[0] && source.owner == queries.at(row.query).owner)
        source.recovery = names.at(row.query);
    }
  }
}

std::vector<SourceName> sources_of_wrappers(Connection& queue, const Parameter& kind) {
  std::vector<SourceName> sources = registered_sources(queue);
  std::erase_if(sources, [&](const SourceName& each) {
    return !each.by_wrappers() || each.kind != kind.value_or(each.kind);
  });
  return sources;
}

void take_from_wrappers(Connection& queue, const SourceName& source) {
  query_pinned(queue, change_as_owner(source) +
                          fmt::format("DELETE FROM {} RETURNING kind", source.recovery));
}

}  // namespace ql3::cli::watch
