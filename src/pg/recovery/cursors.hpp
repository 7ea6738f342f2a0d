// How far discovery and the sweep of each source are: cursors in shared memory, seen by every backend at once, outside
// any transaction. Losing them (restart, eviction) costs re-reading, never correctness; so they need no WAL, an idle
// claim can move them without writing, and an open transaction elsewhere cannot hold them back.
#pragma once

#include "pg/recovery/claimers.hpp"
#include "pg/server/boundary.hpp"
#include "pg/source/place.hpp"

namespace ql3::pg {

// Whether all sessions of this database have these cursors in common.
bool has_shared_places();
// Asks the server once more where they have not, and answers what it says; nullptr: they have.
const ErrorData* why_no_shared_places();

// discovery, sweep and the search for invalid rows have one place each; gap walks what a rolled-back claim left behind
// discovery.
enum class walk { discovery, sweep, validity, gap };

// How far a walk is, and for a gap where it ends. `generation` is the source's: cursors of another one are forgotten
// first. Absent: there is no gap to walk.
struct cursor {
  place at;
  std::optional<place> end;
};
std::optional<cursor> read_place(std::string_view kind, std::int64_t generation, walk which);

// Moves the walk from `from` to `to`, unless somebody else moved it meanwhile. The winner owns the rows in between.
// A gap that is walked to its end is closed with `done`.
bool move_place(std::string_view kind, std::int64_t generation, walk which, const place& from, const place& to,
                bool done = false);

// Rows after `from` up to `to` were chosen by a claim that was rolled back. Called while a transaction aborts: it
// allocates nothing and cannot fail. REQUIRES: this backend has read a place before.
void open_gap(std::string_view kind, std::int64_t generation, const place& from, const place& to) noexcept;

// True at most once per `period` and source: a sweep is due even though pages are full.
bool take_sweep_turn(std::string_view kind, std::int64_t generation, instant clock, std::int64_t period);

// Where the due rows of a source begin in the due-time index: before `from` lie only entries of rows that are gone.
// Under an old snapshot held elsewhere nobody can clear those away, so a claim must not walk them.
struct due_mark {
  instant from;        // instant_min where nothing is known
  std::uint64_t late;  // number of late writes when it was read
};
// The mark speaks about one table: another `table` starts anew. (The pages of claims have one too, under no kind.)
// With `named`, these three functions are about the retries that name this supervisor, and their next_claim_at.
due_mark read_due_mark(std::string_view kind, std::int64_t generation, Oid table,
                       std::optional<std::string_view> named = {});

// A scan that began at `began` with the mark `read` found that no row that is or may yet become visible is due before
// `to`. Does nothing when a row was written late meanwhile, or the clock stepped back.
void advance_due_mark(std::string_view kind, std::int64_t generation, Oid table, const due_mark& read, instant began,
                      instant to, std::optional<std::string_view> named = {});

// A row that is due at `due` has just been written, its index entry too. Whoever writes calls this afterwards: a scan
// that missed the entry began before it, so its mark lies before now and the write is late by then.
void note_due(std::string_view kind, instant due, std::optional<std::string_view> named = {});

// The number of the oldest judgement, for who removes the old ones. Some that were passed over may lie before.
struct history_place {
  std::int64_t number;
  instant oldest;  // when it was judged; instant_min = not known
};
// Its number, if it may be older than `cutoff`. Mostly it is not, and nothing else is asked.
std::optional<std::int64_t> history_older_than(instant cutoff);
// Once the removal has caught up, it starts from the first row again, at most once per `rewind_period`.
void note_oldest_history(history_place at, instant cutoff, std::int64_t rewind_period);

void note_claimer(std::string_view kind, std::int64_t generation, std::string_view owner, std::int64_t lease);
recent_claimers read_claimers(std::string_view kind, std::int64_t generation);

// True for the first caller after a restart or attach: it seeds the discovery place from what claims remembered.
bool needs_seed(std::string_view kind, std::int64_t generation);

void remember_discovered(std::string_view kind, std::int64_t generation, const place& from, const place& to) noexcept;
// Lets later claims discover again what this subtransaction has, as its rollback would.
void reopen_discovered() noexcept;

// Called once from _PG_init.
void watch_rollbacks();

}  // namespace ql3::pg
