#include "pg/server/statement.hpp"

#include "pg/server/compat.hpp"
#include "pg/server/extension.hpp"

extern "C" {
#include "jit/jit.h"
#include "optimizer/cost.h"
#include "storage/lmgr.h"
}

namespace ql3::pg {

namespace {

// Changing a setting costs as much as an index lookup, so those that already have the value are left alone.
struct planner_switch {
  const char* name;
  const bool* is_on;
  bool wanted;
};

// jit goes with the enable_* switches: they add 1e10 to a plan's cost, which would start the compiler.
// REQUIRES: inside a leaf.
void pin_planner() {
  planner_switch const switches[] = {
      {"enable_seqscan", &enable_seqscan, false},
      {"enable_sort", &enable_sort, false},
      {"enable_bitmapscan", &enable_bitmapscan, false},
      {"enable_indexscan", &enable_indexscan, true},
      {"enable_indexonlyscan", &enable_indexonlyscan, true},
      {"enable_nestloop", &enable_nestloop, true},
      {"enable_incremental_sort", &enable_incremental_sort, true},
      {"jit", &jit_enabled, false},
  };
  for (const planner_switch& each : switches)
    if (*each.is_on != each.wanted) set_local(each.name, each.wanted ? "on" : "off", GUC_ACTION_SAVE);
  set_local("max_parallel_workers_per_gather", "0", GUC_ACTION_SAVE);
  set_local("plan_cache_mode", "force_generic_plan", GUC_ACTION_SAVE);
  if (compat::memoize_setting != nullptr) set_local(compat::memoize_setting, "off", GUC_ACTION_SAVE);
}

}  // namespace

void set_local(const char* name, const char* value, GucAction action) {
  (void)set_config_option(name, value, PGC_SUSET, PGC_S_SESSION, action, true, 0, false);
}

planner_settings::planner_settings(when set) : waits_(set == when::needed) {
  if (!waits_) this->set();
  present_ = this;  // last: where the constructor fails, no destructor puts the outer one back
}

void planner_settings::set() {
  if (level_ != 0) return;
  level_ = call([] {
    int const level = NewGUCNestLevel();
    pin_planner();
    return level;
  });
}

void planner_settings::reset() {
  if (int const level = std::exchange(level_, 0); level != 0) call([&] { AtEOXact_GUC(true, level); });
}

bool rows::is_null(int row, int column) const {
  return call([&] {
    bool null = false;
    (void)SPI_getbinval(table_->vals[row], table_->tupdesc, column, &null);
    return null;
  });
}

std::optional<Datum> rows::maybe_datum(int row, int column, Oid type) const {
  if (row < 0 || row >= size())
    throw error(sqlstate::internal_error, "an internal ql3 statement returned too few rows");
  return call([&] {
    bool null = false;
    Datum const value = checked_column(table_->vals[row], table_->tupdesc, column, type, &null);
    return null ? std::nullopt : std::optional(value);
  });
}

Datum rows::datum(int row, int column, Oid type) const {
  std::optional<Datum> const value = maybe_datum(row, column, type);
  if (!value) refuse_null_column();
  return *value;
}

std::string_view rows::text(int row, int column) const { return text_of(datum(row, column, TEXTOID)); }

std::optional<std::string_view> rows::maybe_text(int row, int column) const {
  std::optional<Datum> const value = maybe_datum(row, column, TEXTOID);
  return value ? std::optional(text_of(*value)) : std::nullopt;
}

std::optional<std::int32_t> rows::maybe_number32(int row, int column) const {
  std::optional<Datum> const value = maybe_datum(row, column, INT4OID);
  return value ? std::optional(DatumGetInt32(*value)) : std::nullopt;
}

std::optional<instant> rows::maybe_time(int row, int column) const {
  std::optional<Datum> const value = maybe_datum(row, column, TIMESTAMPTZOID);
  return value ? std::optional<instant>(DatumGetTimestampTz(*value)) : std::nullopt;
}

void intend_to_write_one(const char* table) {
  call([&] { LockRelationOid(get_relname_relid(table, get_namespace_oid("ql3", false)), RowExclusiveLock); });
}

// SPI_prepare leaves another memory context current; the caller's, often a scratch, is restored.
SPIPlanPtr prepare_kept(const char* sql, int count, Oid* types, int cursor_options) {
  MemoryContext const before = CurrentMemoryContext;
  SPIPlanPtr plan = SPI_prepare_cursor(sql, count, types, cursor_options);
  MemoryContextSwitchTo(before);
  if (plan == nullptr)
    elog(ERROR, "could not prepare an internal ql3 statement: %s", SPI_result_code_string(SPI_result));
  if (SPI_keepplan(plan) != 0) elog(ERROR, "could not save an internal ql3 plan");
  return plan;
}

rows run_plan(SPIPlanPtr plan, const params& arguments, long limit, sight seen) {
  planner_settings::need();
  call([&] {
    MemoryContext const before = CurrentMemoryContext;
    if (seen == sight::latest) {
      CommandCounterIncrement();
      PushActiveSnapshot(GetLatestSnapshot());
    }
    int code = SPI_execute_plan(plan, arguments.values(), arguments.nulls(), seen != sight::fresh, limit);
    if (seen == sight::latest) PopActiveSnapshot();
    MemoryContextSwitchTo(before);
    if (code < 0) elog(ERROR, "internal ql3 statement failed: %s", SPI_result_code_string(code));
  });
  return {SPI_tuptable, SPI_processed};
}

rows statement::run(const params& arguments, long limit, sight seen) {
  Assert(arguments.count() == count_);
  as_extension_owner const now;
  if (plan_ == nullptr) plan_ = call([&] { return prepare_kept(sql_, count_, types_); });
  return run_plan(plan_, arguments, limit, seen);
}

rows statement::run_unprepared(const params& arguments) {
  Assert(arguments.count() == count_);
  as_extension_owner const now;
  planner_settings::need();
  call([&] {
    MemoryContext const before = CurrentMemoryContext;
    int const code = SPI_execute_with_args(sql_, count_, types_, arguments.values(), arguments.nulls(), false, 0);
    MemoryContextSwitchTo(before);
    if (code < 0) elog(ERROR, "internal ql3 statement failed: %s", SPI_result_code_string(code));
  });
  return {SPI_tuptable, SPI_processed};
}

std::uint64_t statement::write(const params& arguments) {
  rows done = run(arguments);
  return static_cast<std::uint64_t>(done.size());
}

void statement::write_one(const params& arguments) {
  if (write(arguments) != 1)
    throw error(sqlstate::not_in_prerequisite_state, "a trigger or rule prevents ql3 from writing its tables",
                "Drop the trigger or rule.");
}

}  // namespace ql3::pg
