// The formats of an attempt's `detail`: the return value of a succeeded action, and the mark of an
// interrupted one. The Python and Go clients implement the first; see "Stored results" in
// docs/4-at-most-once/dispatch.md.
#pragma once

#include <cstddef>
#include <string_view>

namespace ql3 {

inline constexpr std::string_view json_result_prefix = "ql3:json:";
inline constexpr std::string_view result_too_large = "ql3:omitted:too_large";

// Bytes of JSON after the prefix. Escaping non-ASCII characters at most triples their size, so any
// 64 KiB of UTF-8 JSON fit.
inline constexpr std::size_t json_result_max = 262'144;

constexpr bool is_json_result(std::string_view detail) noexcept {
  return detail.starts_with(json_result_prefix);
}

// Truncated JSON is useless or misleading, so a result is stored whole or replaced by a marker.
constexpr std::string_view storable_json_result(std::string_view detail) noexcept {
  return detail.size() <= json_result_prefix.size() + json_result_max ? detail : result_too_large;
}

// Begins the detail of an unknown outcome whose action may still be running. The views
// dispatch_attempts and dispatches_open have the same text.
inline constexpr std::string_view interrupted_mark = "ql3:interrupted";
// Follows it, between a program and its PID, if ql3 dispatch has left that program running. No
// time limit applies to such an action. Version 1.6.0 stores the same text.
inline constexpr std::string_view left_running_mark = " still runs as process ";

constexpr bool was_left_running(std::string_view detail) noexcept {
  return detail.starts_with(interrupted_mark) && detail.contains(left_running_mark);
}

// The outcome that asks for interrupted_mark. An extension before 1.6.0 rejects it.
inline constexpr std::string_view interrupted_word = "interrupted";

}  // namespace ql3
