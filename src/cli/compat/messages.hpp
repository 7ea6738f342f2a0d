// Facts that presets and watchers of earlier releases report only as text.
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

// For a denied read, whose message may already name the role to use.
inline bool advises_a_login(std::string_view message) {
  return message.find("connect as") != std::string_view::npos;
}

}  // namespace ql3::cli::compat
