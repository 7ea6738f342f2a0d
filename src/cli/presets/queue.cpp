#include "cli/presets/queue.hpp"

#include <algorithm>
#include <cctype>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "core/limits.hpp"
#include "core/names.hpp"

namespace ql3::cli::presets {

namespace {

// Every operator has an exact match in pg_catalog, so the search path cannot replace it.
constexpr const char* detection_query = R"(
SELECT n.nspname, pg_catalog.pg_get_userbyid(t.relowner),
       $2::text[] OPERATOR(pg_catalog.<@) ARRAY(
         SELECT (c.relname::text || '.' || a.attname::text) COLLATE "default"
           FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_attribute AS a ON a.attrelid = c.oid
          WHERE c.relnamespace = n.oid AND c.relkind IN ('r', 'p')),
       EXISTS (SELECT FROM pg_catalog.pg_index AS i
                 JOIN pg_catalog.pg_class AS c ON c.oid = i.indexrelid
                WHERE pg_catalog.starts_with(c.relname::text, nullif($4::text, ''))
                  AND t.oid IN (i.indrelid,
                                pg_catalog.pg_partition_root(i.indrelid::regclass)::oid)),
       f.oid IS NOT NULL, pg_catalog.obj_description(f.oid, 'pg_proc')
  FROM pg_catalog.pg_namespace AS n
  LEFT JOIN pg_catalog.pg_class AS t
         ON t.relnamespace = n.oid AND t.relname = $1::name AND t.relkind IN ('r', 'p')
  LEFT JOIN pg_catalog.pg_proc AS f
         ON f.pronamespace = n.oid AND f.proname = $3::name
        AND pg_catalog.oidvectortypes(f.proargtypes)
            = 'text, text, timestamp with time zone, text, jsonb'
 WHERE (t.oid IS NOT NULL OR f.oid IS NOT NULL) AND n.nspname::text !~ '^pg_'
 ORDER BY n.nspname)";

// Two presets use the same function name, so the comment may be another preset's.
void read_installation(std::string_view comment, Queue& queue) {
  try {
    const auto stored = nlohmann::json::parse(comment);
    if (stored.at("preset") != queue.preset.name) return;
    Settings settings;
    stored.at("kind").get_to(settings.kind);
    if (!is_kind(settings.kind)) return;
    if (!stored.at("max_deaths").is_null()) settings.max_deaths = stored["max_deaths"].get<int>();
    settings.fail_on_death = stored.at("on_death") == "fail";
    stored.at("trust_pooler").get_to(settings.trust_pooler);
    stored.at("revision").get_to(queue.installed_revision);
    queue.settings = std::move(settings);
  } catch (const nlohmann::json::exception&) {
    // Revision 1 wrote no comment.
    if (queue.has_columns || queue.schema == queue.preset.default_schema) {
      queue.installed_revision = 1;
    }
  }
}

std::string kind_with_schema(const Queue& queue) {
  std::string kind = queue.preset.kind + "_";
  for (const char character : queue.schema) {
    const auto byte = static_cast<unsigned char>(character);
    kind += byte < 0x80 && std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : '_';
  }
  return kind.substr(0, kind_max);
}

}  // namespace

Queue assumed_queue(const Preset& preset, const std::string& schema) {
  Queue queue;
  queue.preset = preset;
  queue.schema = schema.empty() ? preset.default_schema : schema;
  queue.settings.kind = preset.kind;
  queue.settings.max_deaths = preset.default_max_deaths;
  return queue;
}

std::vector<Queue> detect_queues(Connection& connection, const Preset& preset) {
  if (preset.is_script) return {};
  const Parameter parameters[] = {preset.table, array_parameter(preset.columns), preset.transition,
                                  preset.index_name};
  const Result rows = connection.query(detection_query, parameters, std::chrono::seconds(30));
  std::vector<Queue> found;
  bool kind_is_taken = false;
  for (int row = 0; row < rows.rows(); ++row) {
    Queue queue = assumed_queue(preset, std::string(rows.text(row, 0)));
    queue.owner = rows.text(row, 1);
    queue.has_columns = rows.boolean(row, 2);
    queue.has_index = rows.boolean(row, 3);
    if (rows.boolean(row, 4)) read_installation(rows.text(row, 5), queue);
    const bool installed = queue.installed_revision != 0;
    if (installed && queue.settings.kind == preset.kind) kind_is_taken = true;
    if (installed || !queue.owner.empty()) found.push_back(std::move(queue));
  }
  for (Queue& queue : found) {
    if (kind_is_taken && queue.installed_revision == 0) {
      queue.settings.kind = kind_with_schema(queue);
    }
  }
  return found;
}

std::vector<Queue> detect_queues(Connection& connection) {
  std::vector<Queue> all;
  for (const std::string& name : preset_names()) {
    const std::vector<Queue> found = detect_queues(connection, load_preset(name));
    all.insert(all.end(), found.begin(), found.end());
  }
  return all;
}

std::optional<Queue> choose_queue(const std::vector<Queue>& found, const std::string& schema) {
  std::vector<Queue> candidates = found;
  std::erase_if(candidates, [&](const Queue& queue) {
    return queue.owner.empty() || (!schema.empty() && queue.schema != schema);
  });
  // If no table fits, one is still chosen, so that the preset's check can say what it lacks.
  if (std::any_of(candidates.begin(), candidates.end(),
                  [](const Queue& queue) { return queue.has_columns; })) {
    std::erase_if(candidates, [](const Queue& queue) { return !queue.has_columns; });
  }
  if (candidates.empty()) return std::nullopt;
  std::vector<std::string> schemas;
  for (const Queue& queue : candidates) {
    if (candidates.size() == 1 || queue.schema == queue.preset.default_schema) return queue;
    schemas.push_back(queue.schema);
  }
  throw std::invalid_argument(
      fmt::format("{} is in several schemas (\"{}\"); choose one with --schema",
                  candidates.front().preset.name, fmt::join(schemas, "\", \"")));
}

std::string installation_comment(const Queue& queue) {
  const Settings& settings = queue.settings;
  nlohmann::json stored = {{"preset", queue.preset.name},
                           {"revision", queue.preset.revision},
                           {"kind", settings.kind},
                           {"max_deaths", nullptr},
                           {"on_death", settings.fail_on_death ? "fail" : "retry"},
                           {"trust_pooler", settings.trust_pooler}};
  if (settings.max_deaths) stored["max_deaths"] = *settings.max_deaths;
  return stored.dump();
}

}  // namespace ql3::cli::presets
