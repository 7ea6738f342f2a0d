// ql3 verify: what breaks a promise in the rows of a database.
#include <memory>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/command.hpp"
#include "cli/routing/routing.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "client/connection.hpp"

namespace ql3::cli {

namespace {

constexpr Clock::Length answer_limit = std::chrono::minutes(10);

nlohmann::ordered_json cell(const Result& result, int row, int column) {
  if (result.is_null(row, column)) return nullptr;
  return std::string(result.text(row, column));
}

int verify(const DatabaseOptions& options) {
  ConnectionOptions wanted = connection_to(options, "ql3 verify");
  wanted.read_write = false;  // a standby can be asked too
  Connection connection(wanted);
  std::string statement = "SELECT rule, kind, id, detail FROM ql3.ql3_verify()";
  // A private server's history also has copies of other watchers' requeues, which had no claim
  // here.
  if (watch::is_routed()) statement += " WHERE detail NOT LIKE 'version -1 %'";
  const Result result = connection.query(statement.c_str(), {}, answer_limit);
  if (options.json) {
    nlohmann::ordered_json broken = nlohmann::ordered_json::array();
    for (int row = 0; row < result.rows(); ++row) {
      broken.push_back({{"rule", cell(result, row, 0)},
                        {"kind", cell(result, row, 1)},
                        {"id", cell(result, row, 2)},
                        {"detail", cell(result, row, 3)}});
    }
    const nlohmann::ordered_json report = {{"sound", result.rows() == 0}, {"broken", broken}};
    fmt::print("{}\n", json_text(report));
  } else if (result.rows() == 0) {
    fmt::print("sound\n");
  } else {
    for (int row = 0; row < result.rows(); ++row) {
      const auto word = [&](int column) {
        return result.is_null(row, column) ? std::string_view("-") : result.text(row, column);
      };
      const std::string line = fmt::format("{:<24} {} {}: {}", word(0), word(1), word(2), word(3));
      fmt::print("{}\n", printable(line));
    }
  }
  return result.rows() == 0 ? done : not_converged;
}

const Command verify_command(Group::records, "verify", "list rows that violate ql3's invariants",
                             {DatabaseUrl::fallback, UnderWatch::administer},
                             [](CLI::App& app) -> Run {
                               const auto options = std::make_shared<DatabaseOptions>();
                               add_database_options(app, *options);
                               app.footer("Example: ql3 verify --json");
                               return [options] { return verify(*options); };
                             });

}  // namespace

}  // namespace ql3::cli
