// ql3 import.
#include <algorithm>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/command.hpp"
#include "cli/commands/import_file.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "client/base/text.hpp"
#include "client/store_error.hpp"
#include "core/limits.hpp"

namespace ql3::cli {

namespace {

struct ImportOptions {
  DatabaseOptions database;
  std::string kind;
  std::string file = "-";
  std::string reason;
  bool dry_run = false;
};

void check_id_size(const ImportRow& row, std::size_t size) {
  if (size > id_max) {
    throw std::invalid_argument(
        fmt::format("line {} has an ID of {} bytes; the limit is {}", row.line, size, id_max));
  }
}

// Beyond ASCII, the size of an ID depends on the database's encoding.
std::size_t stored_size(Connection& connection, const ImportRow& row) {
  if (ascii_text(row.id) == row.id) return row.id.size();
  try {
    const Parameter id[] = {row.id};
    return static_cast<std::size_t>(
        connection.query("SELECT pg_catalog.octet_length($1::text)", id, act_limit).integer(0, 0));
  } catch (const StoreError& error) {
    if (error.code() != StoreCode::bad_text) throw;
    throw std::invalid_argument(
        fmt::format("line {} has an ID that the database's encoding cannot store", row.line));
  }
}

int preview_import(const ImportOptions& options) {
  const std::vector<ImportRow> rows = read_import_file(options.file);
  for (const ImportRow& row : rows) {
    if (ascii_text(row.id) == row.id) check_id_size(row, row.id.size());
  }
  only_said(true, fmt::format("import {} jobs of kind {}", rows.size(), options.kind));
  return done;
}

int import_jobs(const ImportOptions& options) {
  const std::vector<ImportRow> rows = read_import_file(options.file);
  Connection connection(connection_to(options.database));
  for (const ImportRow& row : rows) check_id_size(row, stored_size(connection, row));
  long long imported = 0;
  long long known = 0;
  long long not_listed = 0;
  for (std::span<const ImportRow> rest = rows; !rest.empty();) {
    const auto batch = rest.first(std::min<std::size_t>(rest.size(), page_size_max));
    rest = rest.subspan(batch.size());
    std::vector<std::string> ids;
    std::vector<std::string> states;
    std::vector<std::string> failure_counts;
    for (const ImportRow& row : batch) {
      ids.push_back(row.id);
      states.push_back(row.state);
      failure_counts.push_back(std::to_string(row.failure_count));
    }
    const Parameter parameters[] = {options.kind, array_parameter(ids), array_parameter(states),
                                    array_parameter(failure_counts), options.reason};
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
                     "lines of ID, state and failure count; - is standard input")
          ->capture_default_str();
      add_reason(app, options->reason);
      add_dry_run(app, options->dry_run);
      add_database_options(app, options->database);
      app.footer(
          "The separator is a tab, a comma or a semicolon. With a header that names id, state and "
          "failure_count, the columns can have any order, and other columns and a title are "
          "ignored. Put an ID in double quotes if it begins with one, or begins or ends with a "
          "space. The whole file is "
          "checked first. Each batch of 128 lines is then committed separately. Repeating an "
          "import is safe.\n"
          "Example: ql3 import job states.tsv --reason migration");
      return
          [options] { return options->dry_run ? preview_import(*options) : import_jobs(*options); };
    });

}  // namespace

}  // namespace ql3::cli
