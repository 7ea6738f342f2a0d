// ql3 explain: why a target or a dispatch is in its state, and which call changes that.
#include <memory>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/command.hpp"
#include "cli/exit_code.hpp"
#include "cli/output.hpp"

namespace ql3::cli {

namespace {

struct ExplainOptions {
  DatabaseOptions database;
  std::string kind;
  std::string id;
};

int explain(const ExplainOptions& options) {
  ConnectionOptions looking = connection_to(options.database);
  looking.read_write = false;  // a standby explains too
  Connection connection(std::move(looking));
  const Parameter parameters[] = {options.kind, options.id};
  const Result rows =
      connection.query("SELECT topic, text, command FROM ql3.ql3_explain($1::text, $2::text)",
                       parameters, act_limit);
  nlohmann::ordered_json json = nlohmann::ordered_json::array();
  bool commands = false;
  for (int row = 0; row < rows.rows(); ++row) {
    const std::string topic(rows.text(row, 0));
    const std::string text(rows.text(row, 1));
    const Parameter command = rows.optional_text(row, 2);
    if (options.database.json) {
      json.push_back({{"topic", topic}, {"text", text}, {"command", nullptr}});
      if (command) json.back()["command"] = *command;
      continue;
    }
    fmt::print("{:<9} {}\n", topic, printable(text));
    if (command) fmt::print("{:<9}   {}\n", "", printable_command(*command));
    commands |= command.has_value();
  }
  if (commands) fmt::print("\nWhat begins with SELECT is for psql.\n");
  if (options.database.json) fmt::print("{}\n", json_text(json));
  return done;
}

const Command explain_command(
    Group::first_day, "explain", "explain the state of a job or dispatch, and how to change it",
    [](CLI::App& app) -> Run {
      const auto options = std::make_shared<ExplainOptions>();
      app.add_option("KIND", options->kind, "kind of job, or dispatch")->required();
      app.add_option("ID", options->id, "job id, or UUID of the dispatch attempt")->required();
      add_database_options(app, options->database);
      app.footer("Example: ql3 explain river 42");
      return [options] { return explain(*options); };
    });

}  // namespace

}  // namespace ql3::cli
