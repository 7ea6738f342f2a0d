#include "cli/screens/top/feed.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/findings/examiner.hpp"
#include "cli/oncall/halts.hpp"
#include "cli/oncall/fate.hpp"
#include "cli/oncall/stores/job_stores.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

constexpr Clock::Length look_limit = std::chrono::seconds(5);
constexpr int rows_max = 200;
constexpr std::size_t top_oldest_jobs = 50;

constexpr const char* moment_statement =
    "SELECT pg_catalog.to_char(pg_catalog.clock_timestamp(), 'HH24:MI:SS'),"
    " NOT pg_catalog.pg_is_in_recovery()"
    " AND pg_catalog.current_setting('transaction_read_only') = 'off',"
    " pg_catalog.pg_is_in_recovery()";

constexpr const char* counts_statement =
    "SELECT pg_catalog.to_json(b) FROM (SELECT kind, state, targets, more, paused"
    " FROM ql3.backlog WHERE targets > 0 ORDER BY kind, state LIMIT 50) AS b";

// Each view up to a limit: what is not read is counted in ql3.backlog.
constexpr const char* rows_statement =
    "(SELECT CASE WHEN lease_left > '0' THEN 'claimed' ELSE 'expired' END, kind, id, owner, "
    "version,"
    " failure_count, EXTRACT(epoch FROM held_for)::bigint,"
    " pg_catalog.concat('lease ends in ', EXTRACT(epoch FROM lease_left)::bigint, ' s')"
    " FROM ql3.claims LIMIT $1::integer)"
    " UNION ALL "
    "(SELECT 'manual', kind, id, NULL, version, failure_count,"
    " EXTRACT(epoch FROM pg_catalog.statement_timestamp() - parked_at)::bigint,"
    " coalesce(reason, 'no reason was kept') FROM ql3.parked LIMIT $1::integer)"
    " UNION ALL "
    "(SELECT state, kind, id, owner, version, failure_count, NULL,"
    " coalesce('next at ' || pg_catalog.to_char(next_claim_at, 'HH24:MI:SS') || ' ', '')"
    " || coalesce(detail, '') FROM ql3.failing WHERE state <> 'claimed' LIMIT $1::integer)"
    " UNION ALL "
    "(SELECT standing, 'dispatch', attempt::text, writer, NULL, 0, EXTRACT(epoch FROM age)::bigint,"
    " pg_catalog.concat_ws(' ', request_uid, '/', item, action) || coalesce(': ' || detail, '')"
    " FROM ql3.dispatches_open LIMIT $1::integer)";

auto find_job_row(std::vector<TopRow>& rows, const oncall::Job& job) {
  return std::find_if(rows.begin(), rows.end(), [&](const TopRow& each) {
    return each.kind == job.kind && each.id == job.id;
  });
}

void add_healthy_row(std::vector<TopRow>& rows, const oncall::Job& job) {
  auto row = find_job_row(rows, job);
  if (row == rows.end()) {
    row =
        rows.insert(row, {job.state, job.kind, job.id, {}, job.version, 0, {}, job.worker.brief()});
    row->is_healthy = true;
  }
  row->type = job.type;
  if (!row->age) row->age = job.age;
}

void merge_job_row(std::vector<TopRow>& rows, const oncall::Job& job) {
  auto row = find_job_row(rows, job);
  if (job.state == "parked") {
    if (row != rows.end()) row->type = job.type;
    return;
  }
  if (row == rows.end()) {
    row = rows.insert(row, {job.state, job.kind, job.id, {}, job.version, 0, job.age, {}});
  }
  row->label = job.state;
  row->type = job.type;
  if (job.age > row->age) row->age = job.age;
  if (job.may_be_older) row->age.reset();
  row->detail = fmt::format("{} (checked {})", job.reason, oncall::ago(job.check_age));
}

// The views know only jobs that were claimed, which those of a lost host never are.
void add_job_states(stores::JobStores& stores, TopSnapshot& seen) {
  for (const auto& [kind, counts] : seen.report.overview.kinds) {
    for (const oncall::Job& job : counts.oldest) {
      if (job.state == "alive") add_healthy_row(seen.rows, job);
    }
    for (const char* const state : {"unknown", "dead", "parked"}) {
      const std::int64_t jobs = counts.jobs.at(state);
      if (counts.unreadable || jobs == 0) continue;
      seen.more |= jobs > rows_max;
      const auto most = static_cast<std::size_t>(std::min<std::int64_t>(jobs, rows_max));
      for (const oncall::Job& job : stores.of(kind).list({.state = state, .limit = most})) {
        merge_job_row(seen.rows, job);
      }
    }
  }
}

void add_control_rows(Connection& connection, TopSnapshot& seen) {
  const auto fetch = [&](const char* statement, const std::vector<Parameter>& parameters = {}) {
    return oncall::rows_of(connection.query(statement, parameters, look_limit));
  };
  for (const oncall::Row& row : fetch(counts_statement)) {
    seen.backlog.push_back(nlohmann::ordered_json::parse(row[0]));
  }
  for (const oncall::Row& row : fetch(oncall::halts_query))
    seen.halted.push_back(row.text("cause") + ": " + row.text("reason"));
  std::map<std::string, int> read;
  for (const oncall::Row& row : fetch(rows_statement, {std::to_string(rows_max)})) {
    seen.rows.push_back({row[0], row[1], row[2], row[3], row.age(4), row.number(5), row.age(6),
                         row[7], row[0] == "manual" ? "parked" : ""});
    if (++read[row[0]] == rows_max) seen.more = true;
  }
}

void add_parked_rows(stores::SharedStore& store, TopSnapshot& seen) {
  if (store.name().is_damaged) return;
  for (const oncall::Row& row :
       store.read_tables(fmt::format("SELECT to_json(backlog) FROM {}", stores::shared_backlog))) {
    seen.backlog.push_back(nlohmann::ordered_json::parse(row[0]));
  }
  const std::vector<oncall::Target> parked = store.select("manual", "", rows_max);
  seen.more |= std::ssize(parked) == rows_max;
  for (const oncall::Target& job : parked) {
    seen.rows.push_back(
        {job.state, store.kind(), job.id, {}, job.version, 0, {}, job.detail, "parked"});
  }
}

}  // namespace

ConnectionOptions top_connection(const DatabaseOptions& options, bool writes) {
  ConnectionOptions connection = connection_to(options, "ql3 top");
  // Looking works on a standby too.
  connection.read_write = writes;
  connection.on_notice = nullptr;
  return connection;
}

TopSnapshot read_snapshot(Connection& connection) {
  TopSnapshot seen;
  const oncall::Row moment =
      oncall::rows_of(connection.query(moment_statement, {}, look_limit)).at(0);
  seen.at = moment[0];
  seen.writable = moment.flag(1);
  seen.is_standby = moment.flag(2);
  oncall::queue_facts()->refresh();
  auto stores = stores::JobStores::visible(connection);
  if (stores.control() != nullptr) add_control_rows(connection, seen);
  for (stores::SharedStore& store : stores.shared()) add_parked_rows(store, seen);
  static findings::Examiner examiner(*oncall::queue_facts(),
                                     {.oldest_jobs = top_oldest_jobs, .lists_shared_queues = true});
  seen.report = examiner.examine(stores.control());
  add_job_states(stores, seen);
  return seen;
}

TopFeed::TopFeed(const DatabaseOptions& options, Milliseconds interval, int wake)
    : reading_(top_connection(options)),
      acting_(top_connection(options, true)),
      interval_(interval),
      wake_(wake),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void TopFeed::look_now() {
  const std::lock_guard lock(mutex_);
  wanted_ = true;
  changed_.notify_all();
}

void TopFeed::release(TopRelease wish) {
  const std::lock_guard lock(mutex_);
  wishes_.push_back(std::move(wish));
  changed_.notify_all();
}

std::deque<TopFeed::News> TopFeed::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(news_, {});
}

bool TopFeed::idle() const {
  const std::lock_guard lock(mutex_);
  return !busy_ && wishes_.empty();
}

void TopFeed::publish(News news) {
  {
    const std::lock_guard lock(mutex_);
    news_.push_back(std::move(news));
  }
  const std::uint64_t one = 1;
  // It can only fail when 2^64 pieces of news wait.
  [[maybe_unused]] const ssize_t written = write(wake_, &one, sizeof one);
}

TopFeed::News TopFeed::look() {
  try {
    return {read_snapshot(reading_), {}, {}};
  } catch (const StoreError& error) {
    return {{}, error.what(), {}};
  }
}

TopFeed::News TopFeed::act(const TopRelease& wish) {
  const std::string what = fmt::format("{} {}", wish.kind, wish.id);
  oncall::Target target{wish.id, wish.version};
  try {
    auto stores = stores::JobStores::visible(acting_);
    oncall::JobStore& store = stores.of(wish.kind);
    const oncall::Prediction fate = oncall::predict_releases(store, {&wish.id, 1}).front();
    const std::string warning = fmt::format("release {} again if you mean it: {}", what, fate.text);
    if (fate.ends_job() && std::exchange(warning_, warning) != warning) return {{}, {}, warning};
    warning_.clear();
    store.set_parked({&target, 1}, false, wish.reason);
    if (target.result == "released") return {{}, {}, "released " + what};
    return {{}, {}, fmt::format("stale: {} changed since you looked, nothing was released", what)};
  } catch (const StoreError& error) {
    return {{},
            {},
            fmt::format("{} was not released: {} {}", what, error.what(), error.server().message)};
  }
}

void TopFeed::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    busy_ = true;
    while (!wishes_.empty() && !stop.stop_requested()) {
      const TopRelease wish = std::move(wishes_.front());
      wishes_.pop_front();
      lock.unlock();
      publish(act(wish));
      lock.lock();
    }
    wanted_ = false;
    lock.unlock();
    publish(look());
    lock.lock();
    busy_ = false;
    changed_.wait_for(lock, stop, interval_, [&] { return wanted_ || !wishes_.empty(); });
  }
}

}  // namespace ql3::cli
