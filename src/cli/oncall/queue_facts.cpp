#include "cli/oncall/queue_facts.hpp"

#include <memory>

#include <fmt/format.h>

#include "cli/inspect/forking_workers.hpp"
#include "cli/inspect/job_facts.hpp"
#include "cli/oncall/waiting_text.hpp"
#include "client/base/text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::oncall {

namespace {

constexpr Clock::Length queue_outage_pause = std::chrono::seconds(10);
// However often a screen is refreshed, counting keeps a backend busy for a tenth of the time.
constexpr int waiting_count_pause_factor = 9;
constexpr Clock::Length cheap_waiting_count = std::chrono::milliseconds(100);

ConnectionOptions for_any_server(ConnectionOptions options) {
  options.read_write = false;
  return options;
}

std::unique_ptr<QueueFacts>& commands_queue_facts() {
  static std::unique_ptr<QueueFacts> facts;
  return facts;
}

}  // namespace

QueueFacts::QueueFacts(ConnectionOptions options) : reader_(for_any_server(std::move(options))) {}

template <typename Read>
std::string QueueFacts::with_queue(const std::string& kind, Read read) {
  const std::lock_guard lock(mutex_);
  if (BootClock::now() < outage_expires_) return outage_;
  try {
    for (const presets::Queue& queue : reader_.queues()) {
      if (queue.installed_revision != 0 && queue.settings.kind == kind) read(queue);
    }
    return {};
  } catch (const StoreError& error) {
    if (!error.server().message.empty()) return error.server().message;
    outage_ = error.what();
    outage_expires_ = BootClock::now() + queue_outage_pause;
    return outage_;
  }
}

void QueueFacts::add_waiting(Overview& overview, Seconds max_wait) {
  for (auto& entry : overview.kinds) {
    const std::string& kind = entry.first;
    KindCounts& counts = entry.second;
    const std::string failure = with_queue(kind, [&](const presets::Queue& queue) {
      Counted& counted = counted_[kind];
      if (const Clock::Time began = BootClock::now(); began >= counted.expires) {
        counted.waiting = inspect::read_waiting(reader_, queue, max_wait);
        const Clock::Length took = BootClock::now() - began;
        if (took > cheap_waiting_count) {
          counted.expires = BootClock::now() + waiting_count_pause_factor * took;
        }
      }
      if (counted.waiting.is_defined) counts.waiting = counted.waiting.all;
      for (const WaitingFault& fault : faults_of(queue, counted.waiting)) {
        if (fault.doubt == inspect::StallDoubt::deleted_jobs) {
          overview.notes.push_back(
              fmt::format("{}, queue \"{}\": {}", kind, fault.group.name, fault.reason));
          continue;
        }
        overview.problems.push_back({.scope = Problem::Scope::system,
                                     .kind = kind,
                                     .state = fault.state,
                                     .title = fault.title,
                                     .reason = fault.reason,
                                     .next = {{}, "doctor", {}},
                                     .count = fault.group.jobs,
                                     .advice = fault.fix});
      }
    });
    if (!max_wait || counts.waiting) continue;
    if (failure.empty()) {
      overview.notes.push_back(
          kind + ": waiting jobs are not checked; that needs a preset, or --table with --waiting");
    } else {
      overview.problems.push_back({Problem::Scope::system,
                                   kind,
                                   "unreadable",
                                   "Cannot see the waiting jobs of " + kind,
                                   failure,
                                   {{}, "doctor", {}}});
    }
  }
}

void QueueFacts::add_forking_workers(Overview& overview) {
  constexpr std::size_t named_max = 5;
  for (const auto& entry : overview.kinds) {
    const std::string& kind = entry.first;
    with_queue(kind, [&](const presets::Queue& queue) {
      const std::vector<std::string> names = inspect::read_forking_workers(reader_, queue);
      for (std::size_t at = 0; at < std::min(names.size(), named_max); ++at) {
        overview.notes.push_back(
            fmt::format("{}: {} {}", kind, clean_text(names[at], 300), inspect::forking_limit));
      }
      if (names.size() <= named_max) return;
      overview.notes.push_back(
          fmt::format("{}: ql3 doctor lists all {} such workers", kind, names.size()));
    });
  }
}

void QueueFacts::add_to(std::span<Job> jobs) {
  // A wrapper's job was recorded when it started.
  std::vector<std::string> ids;
  for (const Job& job : jobs) {
    if (!job.worker.tagged) ids.push_back(job.id);
  }
  if (ids.empty()) return;
  std::map<std::string, inspect::RunningFacts> facts;
  bool may_predate_record = true;
  const std::string failure = with_queue(jobs.front().kind, [&](const presets::Queue& queue) {
    const std::vector<std::string>& objects = queue.preset.objects;
    may_predate_record = std::ranges::count(objects, queue.preset.prefix() + "_attached_at") > 0;
    facts = inspect::read_running_facts(reader_, queue, ids);
  });
  for (Job& job : jobs) {
    const auto found = facts.find(job.id);
    if (found == facts.end()) {
      job.may_be_older =
          !failure.empty() && may_predate_record && !job.worker.tagged && job.worker.host.empty();
      continue;
    }
    const inspect::RunningFacts& own = found->second;
    job.own_worker = own.worker;
    job.heartbeat_age = own.heartbeat_age;
    if (!own.predates_record) continue;
    job.may_be_older = !own.age;
    job.age = std::max(job.age, own.age);
  }
}

std::optional<std::set<std::string>> QueueFacts::unfinished(const std::string& kind,
                                                            std::span<const std::string> ids) {
  std::optional<std::set<std::string>> found;
  with_queue(kind, [&](const presets::Queue& queue) {
    found = inspect::read_unfinished(reader_, queue, ids);
  });
  return found;
}

void QueueFacts::disconnect() {
  const std::lock_guard lock(mutex_);
  reader_.connection().drop();
}

void use_queue_database(ConnectionOptions options) {
  commands_queue_facts() = std::make_unique<QueueFacts>(std::move(options));
}

QueueFacts* queue_facts() { return commands_queue_facts().get(); }

}  // namespace ql3::cli::oncall
