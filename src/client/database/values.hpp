// Values on their way to the server and back, as text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/connection.hpp"
#include "client/duration.hpp"
#include "client/store_error.hpp"

namespace ql3 {

inline std::string interval_parameter(Milliseconds length) {
  return std::to_string(length.count()) + " milliseconds";
}

// A time that a statement made of a timestamp in UTC, with its offset. An infinite time stays a
// word.
inline Parameter utc_text(Parameter time) {
  if (time && !time->empty() && time->back() >= '0' && time->back() <= '9') *time += 'Z';
  return time;
}

[[noreturn]] inline void malformed(std::string_view phrase) {
  throw StoreError(StoreCode::malformed, phrase);
}

// A word that the server may answer, and what it means.
template <typename Meaning>
struct Word {
  std::string_view text;
  Meaning meaning;
};

template <typename Meaning, std::size_t size>
Meaning meaning_of(std::string_view text, const Word<Meaning> (&words)[size]) {
  for (const Word<Meaning>& word : words) {
    if (word.text == text) return word.meaning;
  }
  malformed("the response contains an unrecognized value");
}

}  // namespace ql3
