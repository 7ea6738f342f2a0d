// The low-water marks of the retries that name a supervisor: a cache in shared memory, with one mark for each kind
// and name. Without its mark, a scan starts at the beginning.
#pragma once

#include <algorithm>
#include <span>

#include "core/claim.hpp"
#include "pg/server/locks.hpp"

namespace ql3::pg {

struct stored_mark {
  Oid table;
  instant from;  // counts for that table only
};

// All zeros is an empty cache. The caller holds the lock of the shared memory.
class named_marks {
 public:
  // nullptr if there is none.
  stored_mark* find(std::string_view kind, std::string_view name) noexcept {
    entry* const found = entry_of(lock_key(kind, name));
    return found == nullptr ? nullptr : &found->mark;
  }

  // A new mark has no table, and replaces the least recently used one of its set.
  stored_mark& use(std::string_view kind, std::string_view name, std::int64_t generation) noexcept {
    std::uint64_t const key = lock_key(kind, name);
    entry* found = entry_of(key);
    if (found == nullptr) {
      std::span<entry> const set = sets_[key % set_count];
      found =
          &*std::min_element(set.begin(), set.end(), [](const entry& a, const entry& b) { return a.used < b.used; });
    }
    if (found->key != key || found->generation != generation) *found = {key, generation, 0, {}};
    found->used = ++uses_;
    return found->mark;
  }

 private:
  static constexpr std::size_t set_count = 251;
  static constexpr std::size_t set_size = 8;

  struct entry {
    std::uint64_t key;
    std::int64_t generation;
    std::uint64_t used;
    stored_mark mark;
  };

  entry* entry_of(std::uint64_t key) noexcept {
    for (entry& each : sets_[key % set_count])
      if (each.key == key) return &each;
    return nullptr;
  }

  std::uint64_t uses_;
  entry sets_[set_count][set_size];
};

}  // namespace ql3::pg
