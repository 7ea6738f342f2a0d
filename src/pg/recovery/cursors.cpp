#include "pg/recovery/cursors.hpp"

#include <algorithm>

#include "pg/recovery/named_marks.hpp"
#include "pg/server/shared_memory.hpp"

namespace ql3::pg {

namespace {

// A row is written late when it was due this long before; marks stay as far behind the clock.
constexpr std::int64_t due_late_min = 50'000;
constexpr std::int64_t due_step_min = 10'000;

// Another size of anything below is another layout. Raise the number, and the size in the assertion.
constexpr int area_layout = 5;

constexpr int slot_count = sources_max + 2;  // the built-in kind, and the pages of claims

struct slot {
  std::int64_t generation;
  std::uint64_t used;  // the one used longest ago gives way: of a kind that was detached
  instant swept_at;
  bool seeded;
  char kind[kind_max + 1];
  place places[3];
  stored_mark due;
  recent_claimers claimers;
};

// Few are ever open: one per claim that was rolled back and not yet walked. With no room left the widest answer is to
// merge, and what does not fit at all is found by the sweep.
constexpr int gap_count = 24;
struct gap {
  bool is_open;
  std::int64_t generation;
  char kind[kind_max + 1];
  place from;
  place to;
};

// Standard layout, no pointers: mapped by every backend.
struct area {
  LWLock lock;
  std::uint64_t clock;
  std::uint64_t late;        // writes of rows due before their writing, all kinds
  pg_atomic_uint64 highest;  // no mark was ever above it; read without the lock
  history_place history;
  instant history_rewound_at;
  pg_atomic_uint64 oldest_history;  // the same time, read without the lock
  slot slots[slot_count];
  gap gaps[gap_count];
  named_marks named;
};
static_assert(std::is_standard_layout_v<area> && std::is_trivially_default_constructible_v<area> &&
              std::is_trivially_copyable_v<slot>);
static_assert(sizeof(void*) != 8 || sizeof(area) == 499'920);

void set_up_area(void* made, int tranche) {
  auto* const fresh = static_cast<area*>(made);
  LWLockInitialize(&fresh->lock, tranche);
  pg_atomic_init_u64(&fresh->highest, 0);
  pg_atomic_init_u64(&fresh->oldest_history, 0);
}

// Where the server has no shared memory to give, each backend has cursors of its own and asks again now and then.
constinit area private_area{};
constinit area* mapped = nullptr;
constinit instant asked_at = 0;
constexpr std::int64_t ask_period = one_second;

bool is_shared() noexcept { return mapped != nullptr && mapped != &private_area; }

// Want of shared memory must not fail a claim. Answers the server's word on it, or nullptr.
ErrorData* ask_for_memory() {
  asked_at = GetCurrentTimestamp();
  area* found = nullptr;
  ErrorData* const refused = discard([&] {
    found = call([] { return static_cast<area*>(database_memory(area_layout, sizeof(area), set_up_area)); });
  });
  if (refused == nullptr) {
    mapped = found;
  } else if (mapped == nullptr) {
    set_up_area(&private_area, 0);
    mapped = &private_area;
  }
  return refused;
}

void map_area() {
  if (is_shared()) return;
  instant const now = GetCurrentTimestamp();
  if (mapped == nullptr || now < asked_at || now - asked_at >= ask_period) (void)ask_for_memory();
}

// Holds the area's lock. Between construction and destruction nothing may fail.
class guard {
 public:
  guard() {
    map_area();
    if (is_shared()) call([] { LWLockAcquire(&mapped->lock, LW_EXCLUSIVE); });
  }
  ~guard() noexcept {
    if (is_shared()) LWLockRelease(&mapped->lock);
  }
  guard(const guard&) = delete;
  guard& operator=(const guard&) = delete;
};

slot& slot_of(std::string_view kind, std::int64_t generation) noexcept {
  slot* found = nullptr;
  slot* oldest = &mapped->slots[0];
  for (slot& each : mapped->slots) {
    if (each.used > 0 && kind == each.kind) {
      found = &each;
      break;
    }
    if (each.used < oldest->used) oldest = &each;
  }
  if (found == nullptr || found->generation != generation) {
    if (found == nullptr) found = oldest;
    memset(static_cast<void*>(found), 0, sizeof(slot));
    found->generation = generation;
    // Not memcpy: the empty kind has no text at all, and even no bytes may not come from nowhere.
    std::copy(kind.begin(), kind.end(), found->kind);
  }
  found->used = ++mapped->clock;
  return *found;
}

stored_mark& mark_of(std::string_view kind, std::int64_t generation, std::optional<std::string_view> named) noexcept {
  return named ? mapped->named.use(kind, *named, generation) : slot_of(kind, generation).due;
}

gap* gap_of(std::string_view kind, std::int64_t generation) noexcept {
  for (gap& each : mapped->gaps)
    if (each.is_open && each.generation == generation && kind == each.kind) return &each;
  return nullptr;
}

// Ids are ordered by the source's collation, which is not ours to know: with equal times the whole tie is taken in.
void widen(gap& open, const place& from, const place& to) noexcept {
  if (from.at_start() || open.from.at_start()) open.from = place{};
  else if (!(from == open.from))
    open.from = from.lost_at < open.from.lost_at ? from : open.from.lost_at < from.lost_at ? open.from : place{};
  if (to.lost_at > open.to.lost_at) open.to = to;
  else if (to.lost_at == open.to.lost_at && !(to == open.to)) open.to.size = 0;
}

}  // namespace

bool has_shared_places() {
  map_area();
  return is_shared();
}

const ErrorData* why_no_shared_places() { return is_shared() ? nullptr : ask_for_memory(); }

std::optional<cursor> read_place(std::string_view kind, std::int64_t generation, walk which) {
  guard locked;
  if (which != walk::gap) return cursor{slot_of(kind, generation).places[static_cast<int>(which)], {}};
  if (gap* open = gap_of(kind, generation)) return cursor{open->from, open->to};
  return std::nullopt;
}

bool move_place(std::string_view kind, std::int64_t generation, walk which, const place& from, const place& to,
                bool done) {
  guard locked;
  if (which == walk::gap) {
    gap* const open = gap_of(kind, generation);
    if (open == nullptr || !(open->from == from)) return false;
    if (done) open->is_open = false;
    else open->from = to;
    return true;
  }
  place& present = slot_of(kind, generation).places[static_cast<int>(which)];
  if (!(present == from)) return false;
  present = to;
  return true;
}

void open_gap(std::string_view kind, std::int64_t generation, const place& from, const place& to) noexcept {
  if (mapped == nullptr) return;
  if (is_shared()) LWLockAcquire(&mapped->lock, LW_EXCLUSIVE);
  gap* free = nullptr;
  gap* same = nullptr;
  for (gap& each : mapped->gaps) {
    if (!each.is_open) free = &each;
    else if (kind == each.kind && each.generation == generation) same = &each;
  }
  if (free != nullptr) {
    memset(static_cast<void*>(free), 0, sizeof(gap));
    free->is_open = true;
    free->generation = generation;
    memcpy(free->kind, kind.data(), kind.size());
    free->from = from;
    free->to = to;
  } else if (same != nullptr) {
    widen(*same, from, to);
  }
  if (is_shared()) LWLockRelease(&mapped->lock);
}

bool take_sweep_turn(std::string_view kind, std::int64_t generation, instant clock, std::int64_t period) {
  guard locked;
  slot& present = slot_of(kind, generation);
  // A clock that stepped back must not stop the sweep.
  if (present.swept_at <= clock && clock - present.swept_at < period) return false;
  present.swept_at = clock;
  return true;
}

due_mark read_due_mark(std::string_view kind, std::int64_t generation, Oid table,
                       std::optional<std::string_view> named) {
  guard locked;
  const stored_mark& present = mark_of(kind, generation, named);
  // Cursors of this backend alone cannot know what others write.
  bool const known = present.table == table && is_shared();
  return {known ? present.from : instant_min, mapped->late};
}

void advance_due_mark(std::string_view kind, std::int64_t generation, Oid table, const due_mark& read, instant began,
                      instant to, std::optional<std::string_view> named) {
  instant const mark = std::min(to, later(began, -due_late_min));
  // Small steps are not worth the lock.
  if (mark < 0 || (read.from != instant_min && mark - read.from < due_step_min)) return;
  guard locked;
  if (!is_shared() || mapped->late != read.late || GetCurrentTimestamp() < began) return;
  stored_mark& present = mark_of(kind, generation, named);
  if (present.table == table && present.from >= mark) return;
  // First the bound, then the mark: a writer that looks in between finds itself late.
  if (pg_atomic_read_u64(&mapped->highest) < static_cast<std::uint64_t>(mark))
    pg_atomic_write_u64(&mapped->highest, static_cast<std::uint64_t>(mark));
  pg_memory_barrier();
  present = {table, mark};
}

void note_due(std::string_view kind, instant due, std::optional<std::string_view> named) {
  map_area();
  pg_memory_barrier();
  bool const late = due <= GetCurrentTimestamp() - due_late_min || due < 0 ||
                    static_cast<std::uint64_t>(due) < pg_atomic_read_u64(&mapped->highest);
  if (!late) return;
  guard locked;
  ++mapped->late;
  if (named) {
    if (stored_mark* const mark = mapped->named.find(kind, *named)) mark->from = std::min(mark->from, due);
    return;
  }
  for (slot& each : mapped->slots)
    if (kind == each.kind && each.due.from > due) each.due.from = due;
}

std::optional<std::int64_t> history_older_than(instant cutoff) {
  map_area();
  if (cutoff < 0 || pg_atomic_read_u64(&mapped->oldest_history) >= static_cast<std::uint64_t>(cutoff))
    return std::nullopt;
  guard locked;
  return mapped->history.number;
}

void note_oldest_history(history_place at, instant cutoff, std::int64_t rewind_period) {
  guard locked;
  // Another session may have come further meanwhile.
  if (at.number < mapped->history.number) return;
  instant const next_rewind = later(mapped->history_rewound_at, rewind_period);
  bool const has_caught_up = at.oldest != instant_min;
  if (has_caught_up && cutoff >= next_rewind) {
    mapped->history_rewound_at = cutoff;
    at = {0, instant_min};
  }
  at.oldest = std::min(at.oldest, next_rewind);
  mapped->history = at;
  pg_atomic_write_u64(&mapped->oldest_history, static_cast<std::uint64_t>(std::max<instant>(at.oldest, 0)));
}

void note_claimer(std::string_view kind, std::int64_t generation, std::string_view owner, std::int64_t lease) {
  instant const clock = GetCurrentTimestamp();
  guard locked;
  slot_of(kind, generation).claimers.note(owner, clock, lease);
}

recent_claimers read_claimers(std::string_view kind, std::int64_t generation) {
  guard locked;
  for (const slot& each : mapped->slots)
    if (each.generation == generation && kind == each.kind) return each.claimers;
  return {};
}

bool needs_seed(std::string_view kind, std::int64_t generation) {
  guard locked;
  slot& present = slot_of(kind, generation);
  if (present.seeded) return false;
  present.seeded = true;
  return true;
}

namespace {

// A claim makes few steps; what does not fit is found by the sweep.
constexpr int range_count = 32;

struct range {
  SubTransactionId made_in;
  std::int64_t generation;
  char kind[kind_max + 1];
  place from;
  place to;
};

constinit range ranges[range_count]{};
constinit int used = 0;

// Gives back the ranges of one subtransaction (all of them for InvalidSubTransactionId).
void give_back(SubTransactionId of) noexcept {
  int kept = 0;
  for (int at = 0; at < used; ++at) {
    range& each = ranges[at];
    if (of == InvalidSubTransactionId || each.made_in == of) open_gap(each.kind, each.generation, each.from, each.to);
    else ranges[kept++] = each;
  }
  used = kept;
}

void on_transaction_event(XactEvent event, void*) {
  if (event == XACT_EVENT_ABORT) give_back(InvalidSubTransactionId);
  if (event == XACT_EVENT_COMMIT) used = 0;
}

void on_subtransaction_event(SubXactEvent event, SubTransactionId ended, SubTransactionId parent, void*) {
  if (event == SUBXACT_EVENT_ABORT_SUB) give_back(ended);
  if (event != SUBXACT_EVENT_COMMIT_SUB) return;
  for (int at = 0; at < used; ++at)
    if (ranges[at].made_in == ended) ranges[at].made_in = parent;
}

}  // namespace

void remember_discovered(std::string_view kind, std::int64_t generation, const place& from, const place& to) noexcept {
  SubTransactionId const here = GetCurrentSubTransactionId();
  if (used > 0) {
    range& last = ranges[used - 1];
    if (last.made_in == here && last.generation == generation && kind == last.kind && last.to == from) {
      last.to = to;
      return;
    }
  }
  if (used == range_count) return;
  range& fresh = ranges[used++];
  fresh = range{here, generation, {}, from, to};
  std::memcpy(fresh.kind, kind.data(), kind.size());
}

void reopen_discovered() noexcept { give_back(GetCurrentSubTransactionId()); }

void watch_rollbacks() {
  RegisterXactCallback(on_transaction_event, nullptr);
  RegisterSubXactCallback(on_subtransaction_event, nullptr);
}

}  // namespace ql3::pg
