#include "cli/queue_db/privileges.hpp"

#include <fmt/format.h>

#include "cli/queue_db/script.hpp"
#include "cli/presets/quoting.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* login_excess_query =
#include "cli/queue_db/sql/login_excess.sql.inc"
    ;

}  // namespace

std::string login_obstacle(Connection& queue, const std::string& owner) {
  // The usual case needs no search of the catalogs.
  if (query_pinned(queue, "SELECT session_user").text(0, 0) == owner) return {};
  const Result excess = query_pinned(
      queue, fill_script(login_excess_query, {{"owner_name", presets::sql_literal(owner)}}));
  if (excess.rows() == 0) return {};
  return fmt::format(R"(connect as role "{}", which owns it: login "{}" has {})", owner,
                     excess.text(0, 0), excess.text(0, 1));
}

void require_safe_login(Connection& queue, const SourceName& source) {
  const Result owners =
      query_pinned(queue, fmt::format(R"(
      SELECT DISTINCT ON (owner) pg_get_userbyid(owner), format('%I.%I', n.nspname, name)
        FROM (SELECT relnamespace, relname, relowner, {0} FROM pg_class WHERE relname = ({0})[2]
              UNION ALL
              SELECT pronamespace, proname, proowner, {1} FROM pg_proc WHERE proname = ({1})[2])
             AS object (namespace, name, owner, wanted)
        JOIN pg_namespace AS n ON n.oid = object.namespace AND n.nspname = wanted[1])",
                                      name_parts(source.view), name_parts(source.transition)));
  for (int row = 0; row < owners.rows(); ++row) {
    const std::string obstacle = login_obstacle(queue, std::string(owners.text(row, 0)));
    if (obstacle.empty()) continue;
    throw StoreError("42501", {fmt::format("cannot use {}; {}", owners.text(row, 1), obstacle),
                               "Its code would run with privileges that its owner lacks.",
                               "A member of the owner that has no other privileges also works."});
  }
}

}  // namespace ql3::cli::watch
