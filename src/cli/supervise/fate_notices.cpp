#include "cli/supervise/fate_notices.hpp"

#include <algorithm>
#include <utility>

#include "cli/base/fate_notice.hpp"

namespace ql3::cli {

namespace {

JobFate parse_job_fate(std::string_view word) {
  if (word == "requeued") return JobFate::requeued;
  if (word == "delayed") return JobFate::delayed;
  if (word == "failed") return JobFate::failed;
  if (word == "cancelled") return JobFate::cancelled;
  if (word == "waiting") return JobFate::waiting;
  return JobFate::unreported;
}

}  // namespace

ConnectionOptions FateNotices::collect_from(ConnectionOptions options) {
  options.on_notice = [this, next = std::move(options.on_notice)](std::string_view state,
                                                                  std::string_view message) {
    if (state == fate_notice_state) {
      add(message);
    } else if (next) {
      next(state, message);
    }
  };
  return options;
}

void FateNotices::add(std::string_view message) {
  const std::size_t space = message.find(' ');
  const std::size_t colon = message.rfind(": ");
  if (colon == std::string_view::npos || space > colon) return;
  const std::string_view subject = message.substr(0, space);
  const std::string name(message.substr(space + 1, colon - space - 1));
  const JobFate fate = parse_job_fate(message.substr(colon + 2));
  const std::lock_guard lock(mutex_);
  if (subject == "job") fates_[name].push_back(fate);
  if (subject == "kind") defaults_[name] = fate;
}

void FateNotices::clear() {
  const std::lock_guard lock(mutex_);
  fates_.clear();
  defaults_.clear();
}

void FateNotices::forget(const std::string& id) {
  const std::lock_guard lock(mutex_);
  fates_.erase(id);
}

JobFate FateNotices::fate_of(const std::string& kind, const std::string& id,
                             std::size_t jobs_with_same_id) const {
  const std::lock_guard lock(mutex_);
  const auto found = fates_.find(id);
  if (found == fates_.end()) {
    const auto usual = defaults_.find(kind);
    return usual == defaults_.end() ? JobFate::unreported : usual->second;
  }
  const std::vector<JobFate>& fates = found->second;
  if (jobs_with_same_id == 1) return fates.back();
  const bool agree = fates.size() == jobs_with_same_id &&
                     std::ranges::count(fates, fates.back()) == std::ssize(fates);
  return agree ? fates.back() : JobFate::unreported;
}

}  // namespace ql3::cli
