// Facts that released presets, watchers and extensions report and store only as text.
#pragma once

#include <string_view>

namespace ql3::cli::compat {

// For the column ql3_advice of a source.
inline bool advice_means_two_runs(std::string_view advice) {
  return advice.starts_with("Two live workers");
}

// For the result that a watcher has published.
inline bool reason_means_no_worker(std::string_view reason) {
  return reason.find("no recorded worker process") != std::string_view::npos;
}

inline bool reason_is_from_wrapper(std::string_view reason) {
  return reason.starts_with("ql3 run ");
}

inline bool reason_is_from_pod(std::string_view reason) { return reason.starts_with("pod "); }

// For the note of a verdict. Returns its part from "is presumed dead" on, or an empty string.
inline std::string_view presumption_clause(std::string_view note) {
  const std::size_t start = note.find("is presumed dead");
  if (start == std::string_view::npos || note.find("worker ql3:") > start) return {};
  return note.substr(start);
}

// "closed", "silent" or "unstated" if the note is that of a presumption, and otherwise empty.
inline std::string_view presumption_rule(std::string_view note) {
  const std::string_view clause = presumption_clause(note);
  if (clause.empty()) return {};
  const std::size_t start = clause.find('"');
  if (start == std::string_view::npos) return "unstated";
  return clause.substr(start + 1, clause.find('"', start + 1) - start - 1);
}

inline bool note_means_shutdown(std::string_view note) {
  return note.find("was shut down") != std::string_view::npos;
}

// For a row of ql3_explain.
inline bool explains_a_pause(std::string_view text) {
  return text.find("its kind is paused") != std::string_view::npos;
}

// For a denied read, whose message may already name the role to use.
inline bool advises_a_login(std::string_view message) {
  return message.find("connect as") != std::string_view::npos;
}

}  // namespace ql3::cli::compat
