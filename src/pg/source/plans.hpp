// The kept plans of each attached relation, remade when the relation or its columns change.
#pragma once

#include "pg/source/sources.hpp"

namespace ql3::pg {

struct source_plans {
  char kind[kind_max + 1];
  Oid relation;
  Oid owner;
  Oid id_type;
  bool id_indexed;
  bool by_created;  // created_at is the partition key
  bool is_far;      // rows on other servers: they are asked in shapes that can be sent there, planned with the values
  bool stale;
  bool is_prepared;        // false if an error interrupted the preparation
  SPIPlanPtr first;        // ($1 limit, $2 also rows that cannot be targets): from the start
  SPIPlanPtr next;         // ($1 lost_at, $2 id, $3 limit, $4 as above): after a place
  SPIPlanPtr first_whole;  // as first and next, with the further columns
  SPIPlanPtr next_whole;
  SPIPlanPtr by_key;    // ($1 id, $2 lost_at, $3 with further columns): one target
  SPIPlanPtr by_keys;   // ($1 ids, $2 times of loss, $3 as above): a page of targets at once
  SPIPlanPtr by_parts;  // as by_keys, with $2 created_at where that is the partition key: reads one partition
  bool one_by_one;      // the source does not support by_keys
  SPIPlanPtr alike;  // answers a row when the other servers sort texts as this one does; none where no text is sorted
  bool is_alike;     // they do
  SPIPlanPtr by_id;  // ($1 id, $2 unused, $3): as by_key, where the id has no index and lost_at is not known
  // Prepared at first use (survey.cpp): from the start, and after a place.
  SPIPlanPtr survey_workers[2];
  SPIPlanPtr survey_jobs[2];
  // Set by prepare_validity_checks(). Each returns at most one row, without the further columns.
  SPIPlanPtr without_lost_at;
  SPIPlanPtr without_id;  // ($1 lost_at)
  // ($1 lost_at, $2 id, $3 count), from the start and after a place: the first invalid row of so many, or the last row
  SPIPlanPtr invalid_or_last[2];
};

// Columns of every plan's result.
// clang-format off
enum source_column : int { col_id = 1, col_run_id, col_status, col_created_at, col_lost_at, col_further, col_ordinal };

// Ids that a collation calls equal to one id; beyond it a target may be missed until the sweep.
constexpr int equal_ids_max = 64;

// REQUIRES: the source resolves; the current user is the owner. Raises 42703, 42804 for columns that do not fit.
source_plans& plans_of(const source& which, const resolved_source& found);

// For further plans on a source. REQUIRES: inside a leaf.
SPIPlanPtr prepare_on_source(const char* sql, int count, Oid* types, int cursor_options = 0);
// Does nothing if the plans exist. REQUIRES: inside a leaf.
void prepare_validity_checks(source_plans& plans, const source& which);
// The condition that row s comes after the place ($1 lost_at, $2 id).
const char* after_place(const source_plans& plans);

// What attach checks of a relation's columns (42703, 42804).
void check_source_columns(Oid relation);

// Is the text valid input for the type of the source's id? If not, the source has no such target.
bool fits_type(Oid type, std::string_view id) noexcept;

// While it lives, a plan above is parsed on this relation or not at all (42P01).
class only_from {
 public:
  explicit only_from(Oid relation) noexcept;
  ~only_from() noexcept;
  only_from(const only_from&) = delete;
  only_from& operator=(const only_from&) = delete;

 private:
  Oid outer_;
};
// clang-format on

// Registers for relation invalidations and parsed queries. Called once from _PG_init.
void watch_relations();

}  // namespace ql3::pg
