// The program's log, on standard error.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "client/events.hpp"

namespace ql3::cli::log {

enum class Rank { debug, info, warn, error };

Rank rank_of(Level level) noexcept;

// Before the first line. What others print to C's stderr is logged from then on; std::cerr is not.
void begin();
// Whether a person reads standard error. Lines then have no time, apart from a service's events.
bool is_on_terminal() noexcept;
// From now on, the program is a service: on a terminal, all lines but errors show their time.
void begin_service();
// debug, info, warning or error.
void set_least(const std::string& least);
// From now on, a warning or error is left out if the same line was logged in the last hour.
void suppress_repeats();
// Call this when a failure has ended, so that the next one is logged.
void forget_repeats();
// One line, whatever is in it. Where nobody empties standard error it is given up after a moment,
// and counted: what is logged is never held up by it. Thread rule: any thread.
void write(Rank rank, std::string_view line);

// More about the error that was just logged. The label is a word such as "detail" or "hint".
void explain(std::string_view label, std::string_view text);

template <typename... Values>
void info(fmt::format_string<Values...> format, Values&&... values) {
  write(Rank::info, fmt::format(format, std::forward<Values>(values)...));
}

template <typename... Values>
void warn(fmt::format_string<Values...> format, Values&&... values) {
  write(Rank::warn, fmt::format(format, std::forward<Values>(values)...));
}

template <typename... Values>
void error(fmt::format_string<Values...> format, Values&&... values) {
  write(Rank::error, fmt::format(format, std::forward<Values>(values)...));
}

}  // namespace ql3::cli::log
