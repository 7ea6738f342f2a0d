// Text that status, explain, top and the web page share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ql3::cli::oncall {

using Seconds = std::optional<std::int64_t>;

// "12 s", "3 min 4 s".
std::string duration_text(std::int64_t seconds);
// "12 s ago", or "never".
std::string ago(Seconds age);
// "1 job", "2 jobs".
std::string counted(std::int64_t count, std::string_view noun);

// A suggested invocation of ql3.
struct Suggestion {
  std::string purpose;
  std::string subcommand;
  std::vector<std::string> operands;
  std::vector<std::string> options = {};
};

// Quoted for a POSIX shell. It reaches the database of `dsn`, and has none of its secrets.
std::string command_line(const Suggestion& suggestion, const std::string& dsn);

}  // namespace ql3::cli::oncall
