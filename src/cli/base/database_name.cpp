#include "cli/base/database_name.hpp"

#include <fmt/format.h>

namespace ql3::cli {

std::string describe_database(Connection& connection) {
  const Result row = connection.query(
      "SELECT pg_catalog.current_database(), session_user,"
      " pg_catalog.host(pg_catalog.inet_server_addr()), pg_catalog.inet_server_port()",
      {}, std::chrono::seconds(10));
  const std::string address =
      row.is_null(0, 2) ? "" : fmt::format(" on {} port {}", row.text(0, 2), row.text(0, 3));
  return fmt::format(R"(database "{}"{}, as role "{}")", row.text(0, 0), address, row.text(0, 1));
}

}  // namespace ql3::cli
