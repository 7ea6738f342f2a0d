#include "cli/queue_db/lost_options.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/queue_db/script.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::watch {

namespace {

// The comment of ql3_watch_apply has "[KIND PRESET]" for each table. Any role can create such
// functions, so only those of the login's roles count.
constexpr const char* kind_notes_query = R"(
SELECT f.oid::regprocedure AS keeper, nspname, prosrc,
       coalesce(obj_description(f.oid, 'pg_proc'), '') AS note
  FROM pg_proc AS f JOIN pg_namespace AS n ON n.oid = pronamespace
 WHERE proname = 'ql3_watch_apply' AND pg_has_role(proowner, 'USAGE'))";

constexpr const char* traced_kinds_query = R"sql(
SELECT entry[1], entry[2]
  FROM ({}) AS notes, regexp_matches(note, '[[]([a-z0-9_]+) ([a-z0-9_-]+)]', 'g') AS entry
 UNION
SELECT substring(s.prosrc FROM '"kind": ?"([a-z0-9_]+)"'),
       substring(s.prosrc FROM '"preset": ?"([a-z0-9_-]+)"')
  FROM pg_proc AS s JOIN pg_proc AS requeue USING (pronamespace, proowner)
 WHERE s.proname LIKE 'ql3!_%!_settings' ESCAPE '!' AND pg_has_role(proowner, 'MEMBER')
   AND requeue.proname = (left(s.proname, -length('settings')) || 'requeue')::name
 ORDER BY 1)sql";

// The shared tables are beside the function, or in the schema that it calls.
constexpr const char* unnamed_traces_query = R"(
SELECT nspname, keeper FROM ({}) AS notes
 WHERE note = '' AND NOT EXISTS (
         SELECT FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
          WHERE relname = 'ql3_watch_sources'
            AND (n.nspname = notes.nspname
                 OR strpos(replace(prosrc, '"', ''),
                           ' ' || replace(n.nspname, '"', '') || '.ql3_watch_apply(') > 0))
 ORDER BY 1)";

// {1} selects the notes, and {2} is their new text.
constexpr const char* change_notes_script = R"(
DO $$
DECLARE
  found_note record;
BEGIN
  FOR found_note IN SELECT keeper, {2} AS text FROM ({0}) AS notes WHERE {1} LOOP
    EXECUTE format('COMMENT ON FUNCTION %s IS %L', found_note.keeper, found_note.text);
  END LOOP;
END $$; SELECT true)";

bool change_kind_notes(Connection& connection, const std::string& condition,
                       const std::string& text) {
  const std::string query =
      fmt::format("SELECT true FROM ({}) AS notes WHERE {}", kind_notes_query, condition);
  if (query_pinned(connection, query).rows() == 0) return false;
  query_pinned(connection, fmt::format(change_notes_script, kind_notes_query, condition, text));
  return true;
}

}  // namespace

std::string LostOptions::fix() const {
  const bool is_table = preset == presets::custom_table_preset;
  return "repeat its setup with all its former options: " +
         setup_command(kind,
                       is_table ? "--table NAME OPTIONS" : "--preset " + preset + " OPTIONS") +
         (is_table ? "; or, if the queue is gone, run " + printed_command("detach", kind) : "");
}

std::vector<LostOptions> find_lost_options(Connection& connection,
                                           std::span<const presets::Queue> queues) {
  const Result rows = query_pinned(connection, fmt::format(traced_kinds_query, kind_notes_query));
  std::vector<LostOptions> lost;
  for (int row = 0; row < rows.rows(); ++row) {
    const std::string kind(rows.text(row, 0));
    const bool is_installed = std::ranges::any_of(queues, [&](const presets::Queue& each) {
      return each.installed_revision != 0 && each.settings.kind == kind;
    });
    if (!is_installed && !kind.empty()) lost.push_back({kind, std::string(rows.text(row, 1))});
  }
  return lost;
}

std::vector<UnnamedTrace> find_unnamed_traces(Connection& connection) {
  const Result rows = query_pinned(connection, fmt::format(unnamed_traces_query, kind_notes_query));
  std::vector<UnnamedTrace> traces;
  traces.reserve(static_cast<std::size_t>(rows.rows()));
  for (int row = 0; row < rows.rows(); ++row)
    traces.push_back({std::string(rows.text(row, 0)), std::string(rows.text(row, 1))});
  return traces;
}

void note_table_kind(Connection& connection, const presets::Queue& queue) {
  if (!queue.settings.table) return;
  const std::string entry =
      presets::sql_literal(fmt::format("[{} {}]", queue.settings.kind, queue.preset.name));
  change_kind_notes(connection,
                    fmt::format("nspname = {} AND strpos(note, {}) = 0",
                                presets::sql_literal(queue.schema), entry),
                    "note || " + entry);
}

bool forget_table_kind(Connection& connection, const std::string& kind) {
  return change_kind_notes(
      connection, fmt::format("strpos(note, {}) > 0", presets::sql_literal("[" + kind + " ")),
      fmt::format("regexp_replace(note, {}, '', 'g')",
                  presets::sql_literal("[[]" + kind + " [^]]*]")));
}

}  // namespace ql3::cli::watch
