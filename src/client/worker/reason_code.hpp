// Supervisors store and publish a reason as one text, in which its code is the first word in
// brackets. docs/3-operate/runbook.md lists the codes.
#pragma once

#include <string>
#include <string_view>

namespace ql3 {

// Empty for the reason of a custom probe.
inline std::string_view code_in(std::string_view reason) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyz_";
  for (std::size_t at = reason.find(" ["); at != std::string_view::npos;
       at = reason.find(" [", at + 1)) {
    const std::size_t start = at + 2;
    const std::size_t end = reason.find_first_not_of(letters, start);
    if (end != std::string_view::npos && end > start && reason[end] == ']')
      return reason.substr(start, end - start);
  }
  return {};
}

// Keeps a code that the reason has.
inline std::string with_code(std::string reason, std::string_view code) {
  if (code_in(reason).empty()) reason.append(" [").append(code).append("]");
  return reason;
}

// The job has no worker that a probe could look for.
inline constexpr std::string_view no_worker_code = "no_worker";
// The job is alive only in that its wrapper reports.
inline constexpr std::string_view wrapper_reports_code = "wrapper_reports";

}  // namespace ql3
