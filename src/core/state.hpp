// The words for what a target is and for how a claim of it ends.
#pragma once

#include "words.hpp"

namespace ql3 {

enum class state : unsigned char { available, claimed, retry, manual, resolved };

enum class disposition : unsigned char { resolved, retry, manual };

inline constexpr std::string_view state_words[] = {"available", "claimed", "retry", "manual",
                                                   "resolved"};
inline constexpr std::string_view disposition_words[] = {"resolved", "retry", "manual"};

constexpr std::string_view to_text(state value) noexcept { return word_of(state_words, value); }
constexpr std::string_view to_text(disposition value) noexcept {
  return word_of(disposition_words, value);
}
constexpr std::optional<state> parse_state(std::string_view word) noexcept {
  return value_of<state>(state_words, word);
}
constexpr std::optional<disposition> parse_disposition(std::string_view word) noexcept {
  return value_of<disposition>(disposition_words, word);
}

// True for what lets the target wait: it takes a delay, and counts as a failure unless its note
// says "running".
constexpr bool waits(disposition value) noexcept { return value == disposition::retry; }

// The word as a disposition; 22023 with the list of words otherwise.
disposition check_disposition(std::string_view word, std::string_view argument = "disposition");

// 22023 where a delay does not go with the disposition.
void check_delay_allowed(disposition value, bool delay_given, std::string_view argument = "delay");

}  // namespace ql3
