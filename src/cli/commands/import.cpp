// ql3 import.
#include <memory>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/command.hpp"
#include "cli/compat/import_file.hpp"
#include "cli/exit_code.hpp"
#include "cli/output.hpp"

namespace ql3::cli {

namespace {

struct ImportOptions {
  DatabaseOptions database;
  std::string kind;
  std::string file = "-";
  std::string reason;
  bool dry_run = false;
};

int preview_import(const ImportOptions& options) {
  ImportFile file(options.file);
  std::size_t count = 0;
  while (const std::size_t more = file.next_batch().ids.size()) count += more;
  only_said(true, fmt::format("import {} jobs of kind {}", count, options.kind));
  return done;
}

int import_jobs(const ImportOptions& options) {
  ImportFile file(options.file);
  Connection connection(connection_to(options.database));
  long long imported = 0;
  long long known = 0;
  long long not_listed = 0;
  for (ImportBatch batch = file.next_batch(); !batch.ids.empty(); batch = file.next_batch()) {
    const Parameter parameters[] = {options.kind, array_parameter(batch.ids),
                                    array_parameter(batch.states),
                                    array_parameter(batch.failure_counts), options.reason};
    const Result result = connection.query(
        "SELECT result FROM ql3.ql3_import($1::text, $2::text[], $3::text[], $4::integer[], "
        "$5::text)",
        parameters, act_limit);
    for (int row = 0; row < result.rows(); ++row) {
      const std::string_view status = result.text(row, 0);
      if (status == "imported") ++imported;
      else if (status == "known") ++known;
      else ++not_listed;
    }
  }
  if (options.database.json) {
    const nlohmann::json counts = {
        {"imported", imported}, {"known", known}, {"not_listed", not_listed}};
    fmt::print("{}\n", json_text(counts));
  } else {
    fmt::print("imported {}, known {}, not listed {}\n", imported, known, not_listed);
  }
  return done;
}

const Command import_command(
    Group::records, "import", "import the recovery state of jobs from another system",
    named_database_only, [](CLI::App& app) -> Run {
      const auto options = std::make_shared<ImportOptions>();
      app.add_option("KIND", options->kind, "kind of job")->required();
      app.add_option("FILE", options->file,
                     "Lines of ID, state and failure count, separated by tabs; - is stdin.")
          ->capture_default_str();
      add_reason(app, options->reason);
      add_dry_run(app, options->dry_run);
      add_database_options(app, options->database);
      app.footer(
          "Each batch of 128 lines is committed separately. Repeating an import is safe.\n"
          "Example: ql3 import job states.tsv --reason migration");
      return
          [options] { return options->dry_run ? preview_import(*options) : import_jobs(*options); };
    });

}  // namespace

}  // namespace ql3::cli
