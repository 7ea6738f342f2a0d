#include "cli/oncall/inspect/reader.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/queue_db/privileges.hpp"
#include "cli/presets/damage.hpp"
#include "cli/presets/inspection.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/registration.hpp"
#include "cli/presets/script.hpp"
#include "client/base/caches.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::inspect {

namespace {

constexpr Clock::Length inspection_limit = std::chrono::seconds(12);
constexpr Clock::Length detection_age_max = std::chrono::seconds(30);
constexpr std::string_view raised_result_state = "01Q04";

// A read must not wait behind a migration. With row_security off, a policy that could hide jobs
// raises an error instead. Only --waiting and --due get the search path of the transition, on which
// other roles may be able to create functions.
constexpr const char* inspection_settings =
    "SET LOCAL lock_timeout = '2s'; SET LOCAL statement_timeout = '10s'; SET LOCAL jit = off;"
    "SET LOCAL row_security = off; SET LOCAL max_parallel_workers_per_gather = 0;";

std::string qualified_table(const std::string& schema, const std::string& name) {
  return presets::sql_identifier(schema) + "." + presets::sql_identifier(name);
}

}  // namespace

QueueReader::QueueReader(ConnectionOptions options)
    : connection_(collecting_results(std::move(options))) {}

ConnectionOptions QueueReader::collecting_results(ConnectionOptions options) {
  options.on_notice = [this](std::string_view state, std::string_view message) {
    if (state == raised_result_state) raised_result_ = message;
  };
  return options;
}

QueueSnapshot QueueReader::queues() {
  const bool has_expired = BootClock::now() >= expires_ || discards_caches();
  if (queues_ && (keeps_snapshot_ || !has_expired)) return *queues_;
  std::vector<presets::Queue> found = presets::detect_queues(connection_);
  std::erase_if(found, [](const presets::Queue& queue) {
    return queue.installed_revision == 0 && !queue.has_columns;
  });
  queues_ = QueueSnapshot(std::move(found));
  obstacles_.clear();
  expires_ = BootClock::now() + detection_age_max;
  return *queues_;
}

void QueueReader::with_one_snapshot(const std::function<void()>& use) {
  forget_queues();
  keeps_snapshot_ = true;
  try {
    use();
  } catch (const std::exception&) {
    keeps_snapshot_ = false;
    throw;
  }
  keeps_snapshot_ = false;
}

bool QueueReader::owns_table(const presets::Queue& queue, const std::string& schema,
                             const std::string& name) {
  const Parameter parameters[] = {schema, name, queue.owner};
  return connection_
             .query(
                 "SELECT FROM pg_catalog.pg_class AS c, pg_catalog.pg_namespace AS n"
                 " WHERE n.oid = c.relnamespace AND n.nspname = $1::name AND c.relname = $2::name"
                 " AND c.relkind IN ('r', 'p') AND pg_catalog.pg_get_userbyid(relowner) = $3::name",
                 parameters, inspection_limit)
             .rows() > 0;
}

bool QueueReader::has_table(const presets::Queue& queue, const std::string& suffix) {
  return queue.installed_revision != 0 &&
         owns_table(queue, queue.home(), queue.preset.prefix() + "_" + suffix);
}

// A repeated check calls the preset's own function, whose plans the session keeps.
presets::Damage QueueReader::damage(const presets::Queue& queue) {
  if (!queue.has_known_objects()) return {};
  const std::string& kind = queue.settings.kind;
  // After a detach, another role could create a schema of the same name.
  if (intact_kinds_.contains(kind) && has_table(queue, "deaths")) {
    try {
      rows(queue, "SELECT @home@.@prefix@_intact(true)");
      return presets::find_drift(connection_, queue);
    } catch (const StoreError& error) {
      if (error.sqlstate().empty()) throw;
      intact_kinds_.erase(kind);
    }
  }
  presets::Damage fault = presets::assess_damage(connection_, queue);
  // In the queue's schema, another role could create a function of that name.
  if (fault.text.empty() && queue.settings.own_schema) intact_kinds_.insert(kind);
  return fault;
}

std::string QueueReader::section(const presets::Queue& queue, const std::string& name) {
  return presets::inspection_section(queue, name);
}

// A missing table becomes one without rows or columns. The query supplies the columns from an
// outer level, as it does for those that only some releases of a queue have.
void QueueReader::add_optional_tables(const presets::Queue& queue, const std::string& query,
                                      watch::ScriptValues& values) {
  for (const presets::OptionalTable& table : presets::optional_tables(queue, query)) {
    if (values.contains(table.placeholder)) continue;
    const std::string schema = table.is_own ? queue.home() : queue.schema;
    values[table.placeholder] = owns_table(queue, schema, table.name)
                                    ? qualified_table(schema, table.name)
                                    : "(SELECT WHERE false)";
  }
}

// Reading a table can run its owner's code. A login with more privileges than the owner is safe
// only inside the extension's ql3_run_as_owner(), which returns nothing, so a notice does that.
std::string QueueReader::evaluate(const presets::Queue& queue, const std::string& query,
                                  const watch::ScriptValues& values, bool writes,
                                  const std::string& prelude) {
  if (!obstacles_.contains(queue.owner)) {
    obstacles_[queue.owner] = watch::login_obstacle(connection_, queue.owner);
  }
  const std::string obstacle = obstacles_[queue.owner];
  const bool has_option = query.contains("@waiting@") || query.contains("@due@");
  const bool needs_path =
      has_option && queue.settings.table && !queue.settings.table->options.waiting.empty();
  const std::string settings =
      fmt::format("{} SET LOCAL search_path = {};{}", inspection_settings,
                  needs_path ? "@search_path@" : "pg_catalog, pg_temp", prelude);
  if (obstacle.empty()) {
    const std::string start =
        fmt::format("SET TRANSACTION ISOLATION LEVEL READ COMMITTED{}",
                    writes ? ";" + std::string(presets::flush_commit) : ", READ ONLY;");
    const std::string script = start + watch::set_local_role(queue.owner) +
                               watch::fill_script(presets::render(queue, settings + query), values);
    return std::string(connection_.query_script(script, inspection_limit).text(0, 0));
  }
  if (!presets::has_extension(connection_)) throw StoreError("42501", {obstacle, "", ""});
  const std::string body =
      fmt::format("{} DO $$ BEGIN RAISE INFO USING ERRCODE = '{}', MESSAGE = ({}); END $$;\n",
                  settings, raised_result_state, query);
  const std::string script = writes ? presets::change_script(queue, body)
                                    : presets::trial_script(queue, presets::RunAs::extension, body);
  connection_.run(watch::fill_script(script, values), inspection_limit);
  return std::exchange(raised_result_, {});
}

nlohmann::json QueueReader::rows(const presets::Queue& queue, const std::string& query,
                                 watch::ScriptValues values) {
  add_optional_tables(queue, query, values);
  return as_rows(queue, query, values, false);
}

nlohmann::json QueueReader::changed_rows(const presets::Queue& queue, const std::string& query,
                                         const watch::ScriptValues& values) {
  return as_rows(queue, query, values, true);
}

void QueueReader::try_script(const presets::Queue& queue, const std::string& script) {
  evaluate(queue, "SELECT ''", {}, false, script);
}

nlohmann::json QueueReader::as_rows(const presets::Queue& queue, const std::string& query,
                                    const watch::ScriptValues& values, bool writes) {
  if (queue.owner.empty()) throw StoreError("55000", {"the job table no longer exists", "", ""});
  const std::string text = evaluate(
      queue,
      fmt::format("SELECT coalesce(pg_catalog.json_agg(ql3_row), '[]')::text FROM ({}) AS ql3_row",
                  query),
      values, writes);
  nlohmann::json found = nlohmann::json::parse(text, nullptr, false);
  if (!found.is_array()) throw StoreError(StoreCode::malformed, "the queue's rows are not JSON");
  return found;
}

std::string text_of(const nlohmann::json& row, const char* field) {
  const auto found = row.find(field);
  return found != row.end() && found->is_string() ? found->get<std::string>() : std::string();
}

std::optional<std::int64_t> number_of(const nlohmann::json& row, const char* field) {
  const auto found = row.find(field);
  if (found == row.end() || !found->is_number()) return std::nullopt;
  return static_cast<std::int64_t>(found->get<double>());
}

std::string seconds_since(const std::string& time) {
  return fmt::format("CASE WHEN isfinite({0}) THEN date_part('epoch', now() - {0}) END", time);
}

}  // namespace ql3::cli::inspect
