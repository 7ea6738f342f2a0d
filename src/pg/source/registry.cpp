// Reads ql3.recovery_sources and ql3.recovery_kinds. Every call needs them, and starting an executor would cost several
// times as much as the lookup, so they are read like system catalogs.
#include "pg/server/extension.hpp"
#include "pg/source/sources.hpp"
#include "pg/table/row.hpp"

extern "C" {
#include "utils/fmgroids.h"
}

namespace ql3::pg {

namespace {

// clang-format off
enum registered_column : int {
  registered_kind = 1, registered_attached, registered_generation, registered_schema, registered_name, registered_owner,
  registered_owner_id, registered_transition_schema, registered_transition_name, registered_max_failures,
  registered_max_hold, registered_attached_at, registered_of_extension
};
constexpr column_type registered_layout[] = {
    {"kind", TEXTOID}, {"attached", BOOLOID}, {"generation", INT8OID}, {"relation_schema", TEXTOID},
    {"relation_name", TEXTOID}, {"relation_owner", TEXTOID}, {"relation_owner_id", OIDOID},
    {"transition_schema", TEXTOID}, {"transition_name", TEXTOID}, {"max_failures", INT4OID}, {"max_hold", INT8OID},
    {"attached_at", TIMESTAMPTZOID}, {"of_extension", BOOLOID}};

enum kind_state_column : int { kind_state_floor = 2, kind_state_paused_reason = 6 };
constexpr column_type kind_state_layout[] = {
    {"kind", TEXTOID}, {"version_floor", INT8OID}, {"pruned_to", TEXTOID}, {"paused_at", TIMESTAMPTZOID},
    {"paused_by", TEXTOID}, {"paused_reason", TEXTOID}};
// clang-format on

constexpr own_table::description registered_sources{"recovery_sources", "recovery_sources_pkey", registered_layout,
                                                    registered_of_extension, 1};
constexpr own_table::description kind_states{"recovery_kinds", "recovery_kinds_pkey", kind_state_layout,
                                             kind_state_paused_reason, 1};

// Calls `on_row` for the row of `kind`, or for all rows in key order. Like a query, it keeps its lock on the table.
// `on_row` may raise only server errors, whose rollback ends the scan.
template <const auto& Layout, class OnRow>
void scan_registry(const own_table::description& what, std::optional<std::string_view> kind, OnRow on_row) {
  Relation const table = call([&] {
    Relation const opened = table_open(member_of_ours(what.name), AccessShareLock);
    require_columns(opened, what);
    return opened;
  });
  Datum const wanted = kind ? text_datum(*kind) : Datum(0);
  Snapshot const snapshot = fresh_snapshot();
  SysScanDesc const scan = call([&] {
    ScanKeyData key;
    ScanKeyInit(&key, 1, BTEqualStrategyNumber, F_TEXTEQ, wanted);
    list_free(RelationGetIndexList(table));  // sets rd_pkindex
    return systable_beginscan(table, table->rd_pkindex, OidIsValid(table->rd_pkindex), snapshot, kind ? 1 : 0, &key);
  });
  while (HeapTuple const row = call([&] { return systable_getnext(scan); }))
    on_row(row_columns<Layout>(row, table->rd_att));
  call([&] {
    systable_endscan(scan);
    table_close(table, NoLock);
  });
  release_snapshot(snapshot);
}

std::optional<std::string_view> copy_of_text(std::optional<std::string_view> text) {
  return text ? std::optional(keep_text(*text)) : std::nullopt;
}

source registered_source(const row_columns<registered_layout>& row) {
  source one{};
  one.kind = copy_of_text(row.maybe_text(registered_kind)).value_or("");
  one.generation = row.number(registered_generation);
  one.schema = copy_of_text(row.maybe_text(registered_schema)).value_or("");
  one.name = copy_of_text(row.maybe_text(registered_name)).value_or("");
  one.owner = copy_of_text(row.maybe_text(registered_owner)).value_or("");
  one.owner_id = row.oid(registered_owner_id);
  one.of_extension = row.boolean(registered_of_extension);
  one.transition_schema = copy_of_text(row.maybe_text(registered_transition_schema));
  one.transition_name = copy_of_text(row.maybe_text(registered_transition_name));
  if (row.has(registered_max_failures)) one.max_failures = row.number32(registered_max_failures);
  if (row.has(registered_max_hold)) one.max_hold = row.number(registered_max_hold);
  scan_registry<kind_state_layout>(kind_states, one.kind, [&](const row_columns<kind_state_layout>& state) {
    one.version_floor = state.number(kind_state_floor);
    one.paused = copy_of_text(state.maybe_text(kind_state_paused_reason));
  });
  return one;
}

}  // namespace

per_source<source> attached_sources() {
  per_source<source> attached;
  int omitted = 0;
  std::string_view first_omitted;
  scan_registry<registered_layout>(registered_sources, {}, [&](const row_columns<registered_layout>& row) {
    if (!row.boolean(registered_attached)) return;
    if (attached.size() < attached.capacity()) attached.push_back(registered_source(row));
    else if (omitted++ == 0) first_omitted = registered_source(row).kind;
  });
  // ql3_attach_source() keeps to the limit, but restoring the dumps of two databases can exceed it. The first sources
  // stay in use.
  if (omitted > 0)
    warn(sqlstate::program_limit_exceeded,
         (message_text<256>() << sources_max + omitted << " sources are attached, of which " << sources_max
                              << " are used at a time: left out from kind " << quoted{first_omitted} << " on")
             .view(),
         "Specify the kinds, or detach some with ql3.ql3_detach_source(kind).");
  return attached;
}

std::optional<source> source_of(std::string_view kind) {
  std::optional<source> found;
  scan_registry<registered_layout>(registered_sources, kind, [&](const row_columns<registered_layout>& row) {
    if (row.boolean(registered_attached)) found = registered_source(row);
  });
  return found;
}

std::int64_t current_floor(std::string_view kind) {
  std::int64_t floor = 0;
  scan_registry<kind_state_layout>(
      kind_states, kind, [&](const row_columns<kind_state_layout>& state) { floor = state.number(kind_state_floor); });
  return floor;
}

}  // namespace ql3::pg
