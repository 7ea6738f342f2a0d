// ql3 status: what every source lists, by state, and what the views tell, on one screen.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/command.hpp"
#include "cli/commands/status_views.hpp"
#include "cli/exit_code.hpp"
#include "cli/output.hpp"
#include "client/candidates.hpp"
#include "client/store_error.hpp"
#include "core/claim.hpp"
#include "core/limits.hpp"
#include "core/state.hpp"

namespace ql3::cli {

namespace {

constexpr Clock::Length limit = std::chrono::seconds(10);

struct KindStatus {
  std::map<std::string, int, std::less<>> by_state;
  int alive = 0;  // their workers were seen: nothing is lost, and they are looked at again
  int claimable = 0;
  std::optional<std::string> oldest;
  std::optional<std::string> blind;
  // The counts are of the oldest targets only: there are more.
  bool more = false;

  void add(const ObservedTarget& one) {
    if (one.blind()) {
      blind = one.detail.value_or("unknown");
      return;
    }
    if (one.state == to_text(state::retry) && says_running(one.detail.value_or(""))) {
      ++alive;
      return;
    }
    ++by_state[one.state];
    if (one.claimable) ++claimable;
    const auto& lost = one.target.lost_at;
    if (lost && (!oldest || *lost < *oldest)) oldest = lost;
  }

  int listed() const {
    int all = alive;
    for (const auto& [state, count] : by_state) all += count;
    return all;
  }

  int count(std::string_view state) const {
    const auto found = by_state.find(state);
    return found == by_state.end() ? 0 : found->second;
  }
};

using Kinds = std::map<std::string, KindStatus>;

// One bounded look over everything; where that did not reach, one more for each kind it met.
Kinds look(CandidateSource& source, bool& writable, bool& has_more) {
  const Observation all = source.observe(page_size_max, {}, limit);
  writable = all.writable;
  has_more = all.has_more;
  Kinds kinds;
  for (const ObservedTarget& one : all.rows) kinds[one.target.kind].add(one);
  if (!all.has_more) return kinds;
  for (auto& [kind, status] : kinds) {
    const Observation own = source.observe(page_size_max, {kind}, limit);
    status = KindStatus();
    for (const ObservedTarget& one : own.rows) status.add(one);
    status.more = own.has_more;
  }
  return kinds;
}

// What a role may see: the sources need the profile runtime or observer, the views observer or
// operator.
struct Seen {
  bool sources = false;
  // Nothing but the built-in kind is attached.
  bool unattached = false;
  Kinds kinds;
  bool writable = false;
  bool has_more = false;
  std::optional<std::vector<Section>> views;
};

void print_status_json(const Seen& seen) {
  const auto& [sources, unattached, kinds, writable, has_more, views] = seen;
  nlohmann::ordered_json json = {
      {"writable", writable}, {"has_more", has_more}, {"kinds", nlohmann::ordered_json::array()}};
  for (const auto& [kind, status] : kinds) {
    nlohmann::ordered_json one = {{"kind", kind},
                                  {"listed", status.listed()},
                                  {"alive", status.alive},
                                  {"claimable", status.claimable}};
    for (const std::string_view state : state_words) one[std::string(state)] = status.count(state);
    one["oldest_lost_at"] = status.oldest ? nlohmann::ordered_json(*status.oldest) : nullptr;
    one["more"] = status.more;
    one["blind"] = status.blind ? nlohmann::ordered_json(*status.blind) : nullptr;
    json["kinds"].push_back(std::move(one));
  }
  // Not the empty list of sources that list nothing.
  if (!sources) json["kinds"] = nullptr;
  json["attached"] = sources || unattached ? nlohmann::ordered_json(sources) : nullptr;
  if (views) {
    for (const Section& section : *views) json[section.name] = section.rows;
  }
  fmt::print("{}\n", json_text(json));
}

void print_kinds(const Kinds& kinds, bool has_more) {
  if (kinds.empty()) {
    fmt::print("every attached source was read and lists nothing\n");
    return;
  }
  fmt::print("{:<20} {:>7} {:>6} {:>9} {}  {}\n", "kind", "listed", "alive", "claimable",
             fmt::join(state_words, " "), "oldest loss");
  for (const auto& [kind, status] : kinds) {
    if (status.blind) {
      fmt::print("{:<20} blind: its source cannot be read (SQLSTATE {})\n", kind, *status.blind);
      if (status.listed() == 0) continue;
    }
    fmt::print("{:<20} {:>7} {:>6} {:>9}", kind,
               fmt::format("{}{}", status.listed(), status.more ? "+" : ""), status.alive,
               status.claimable);
    for (const std::string_view state : state_words) {
      fmt::print(" {:>{}}", status.count(state), state.size());
    }
    fmt::print("  {}\n", status.oldest.value_or("-"));
  }
  if (has_more) {
    fmt::print(
        "there is more: counts with + are of the oldest {} of their kind, and a kind whose "
        "targets are all younger is not shown\n",
        page_size_max);
  }
}

void print_status_text(const Seen& seen) {
  fmt::print("server: {}\n", seen.writable ? "primary, takes writes"
                                           : "standby or read-only; what it shows may lag");
  if (seen.sources) {
    print_kinds(seen.kinds, seen.has_more);
  } else if (seen.unattached) {
    fmt::print("no source of your own is attached\n");
  } else {
    fmt::print("the sources are not shown: that takes the profile observer or runtime\n");
  }
  if (seen.views) {
    print_sections(*seen.views);
  } else {
    fmt::print("the views are not shown: that takes the profile observer or operator\n");
  }
}

bool is_writable(Connection& connection) {
  return connection
      .query(
          "SELECT NOT pg_catalog.pg_is_in_recovery()"
          " AND pg_catalog.current_setting('transaction_read_only') = 'off'",
          {}, limit)
      .boolean(0, 0);
}

int status(const DatabaseOptions& options) {
  ConnectionOptions connection;
  connection.dsn = options.dsn;
  // Looking works on a standby too.
  connection.read_write = false;
  connection.application_name = "ql3 status";
  Connection reading(connection);
  PgCandidateSource source(std::move(connection));
  Seen seen;
  seen.views = read_sections(reading);
  try {
    seen.kinds = look(source, seen.writable, seen.has_more);
    seen.sources = true;
  } catch (const StoreError& error) {
    seen.unattached = error.code() == StoreCode::not_possible;
    if ((error.code() != StoreCode::denied && !seen.unattached) || !seen.views) throw;
    seen.writable = is_writable(reading);
  }
  (options.json ? print_status_json : print_status_text)(seen);
  return done;
}

const Command status_command(Group::first_day, "status", "summarize jobs, claims and dispatches",
                             [](CLI::App& app) -> Run {
                               const auto options = std::make_shared<DatabaseOptions>();
                               add_database_options(app, *options);
                               app.footer("Example: ql3 status --dsn postgres://app@localhost/app");
                               return [options] { return status(*options); };
                             });

}  // namespace

}  // namespace ql3::cli
