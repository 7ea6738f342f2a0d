#include "cli/oncall/queue_facts.hpp"

#include <memory>

#include "cli/inspect/job_facts.hpp"

namespace ql3::cli::oncall {

namespace {

constexpr Clock::Length queue_outage_pause = std::chrono::seconds(10);

std::unique_ptr<QueueFacts>& commands_queue_facts() {
  static std::unique_ptr<QueueFacts> facts;
  return facts;
}

}  // namespace

QueueFacts::QueueFacts(ConnectionOptions options)
    : options_(std::move(options)), reader_(options_) {}

void QueueFacts::read(const std::function<void(inspect::QueueReader&)>& use) {
  const std::lock_guard lock(mutex_);
  if (outage_ && BootClock::now() < outage_expires_) throw StoreError(*outage_);
  try {
    use(reader_);
  } catch (const StoreError& error) {
    if (error.server().message.empty()) {
      outage_ = error;
      outage_expires_ = BootClock::now() + queue_outage_pause;
    }
    throw;
  }
}

bool QueueFacts::with_queue(const std::string& kind,
                            const std::function<void(const presets::Queue&)>& use) {
  try {
    read([&](inspect::QueueReader& reader) {
      for (const presets::Queue& queue : reader.queues()) {
        if (queue.installed_revision != 0 && queue.settings.kind == kind) use(queue);
      }
    });
    return true;
  } catch (const StoreError&) {
    return false;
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
  const bool is_read = with_queue(jobs.front().kind, [&](const presets::Queue& queue) {
    const std::vector<std::string>& objects = queue.preset.objects;
    may_predate_record = std::ranges::count(objects, queue.preset.prefix() + "_attached_at") > 0;
    facts = inspect::read_running_facts(reader_, queue, ids);
  });
  for (Job& job : jobs) {
    const auto found = facts.find(job.id);
    if (found == facts.end()) {
      job.may_be_older =
          !is_read && may_predate_record && !job.worker.tagged && job.worker.host.empty();
      continue;
    }
    const inspect::RunningFacts& own = found->second;
    job.has_live_holder = own.has_live_holder;
    job.needs_force |= own.has_live_holder;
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

bool QueueFacts::was_failed(const std::string& kind, const std::string& id) {
  bool failed = false;
  with_queue(kind, [&](const presets::Queue& queue) {
    failed = inspect::read_failed(reader_, queue, id);
  });
  return failed;
}

std::vector<std::string> QueueFacts::fenced_workers(const std::string& kind,
                                                    const std::string& id) {
  std::vector<std::string> workers;
  with_queue(kind, [&](const presets::Queue& queue) {
    workers = inspect::read_fenced_workers(reader_, queue, id);
  });
  return workers;
}

void QueueFacts::disconnect() {
  const std::lock_guard lock(mutex_);
  reader_.connection().drop();
}

void use_queue_database(ConnectionOptions options) {
  options.read_write = false;
  commands_queue_facts() = std::make_unique<QueueFacts>(std::move(options));
}

QueueFacts* queue_facts() { return commands_queue_facts().get(); }

}  // namespace ql3::cli::oncall
