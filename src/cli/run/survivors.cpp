#include "cli/run/survivors.hpp"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>
#include <sys/resource.h>

#include "cli/run/processes.hpp"

namespace ql3::cli::wrapper {

namespace {

// The tag's last 31 bits, with a leading 1 so that the limit is large.
rlim_t mark_of_tag(const std::string& tag) {
  return std::strtoull(tag.c_str() + tag.size() - 8, nullptr, 16) | 0x80000000U;
}

bool proc_file_contains(const ProcessEntry& entry, const char* file, const std::string& text) {
  return proc_entry_file(entry.name, file).value_or("").contains(text);
}

}  // namespace

bool can_mark_descendants(const std::string& tag) {
  rlimit limit{};
  return getrlimit(RLIMIT_LOCKS, &limit) == 0 && mark_of_tag(tag) <= limit.rlim_max;
}

void mark_descendants(const std::string& tag) {
  rlimit limit{};
  getrlimit(RLIMIT_LOCKS, &limit);
  limit.rlim_cur = mark_of_tag(tag);
  setrlimit(RLIMIT_LOCKS, &limit);
}

bool has_tagged_process(const std::string& tag, std::uint64_t since) {
  const std::string mark = fmt::format(" {} ", mark_of_tag(tag));
  // A URL has the tag's colon in percent-encoded form.
  const std::string digits = tag.substr(tag.find(':') + 1);
  return std::ranges::any_of(all_proc_entries(), [&](const ProcessEntry& entry) {
    return !entry.ended && entry.started >= since &&
           (proc_file_contains(entry, "limits", mark) ||
            proc_file_contains(entry, "environ", digits));
  });
}

bool proc_shows_every_process() {
  const std::string mounts = proc_entry_file("self", "mounts").value_or("hidepid");
  return !mounts.contains("hidepid") && proc_entry_file("1", "limits");
}

}  // namespace ql3::cli::wrapper
