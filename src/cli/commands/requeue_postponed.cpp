#include "cli/commands/requeue_postponed.hpp"

#include <algorithm>
#include <map>

#include <nlohmann/json.hpp>

#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"
#include "cli/oncall/postponed.hpp"
#include "cli/base/database.hpp"
#include "cli/base/output.hpp"
#include "cli/oncall/stores/job_stores.hpp"
#include "client/store_error.hpp"
#include "core/limits.hpp"
#include "core/names.hpp"
#include "core/utf8.hpp"

namespace ql3::cli {

namespace {

using oncall::PostponedStart;
using StartsById = std::map<std::string, PostponedStart>;

bool confirm_start(const std::vector<PostponedStart>& plan, const Consent& consent) {
  const auto last = std::ranges::count_if(plan, [](const auto& each) { return each.job.is_last; });
  const auto counted = [&](std::int64_t jobs) {
    return (plan.size() == oncall::postponed_jobs_max ? "at least " : "") +
           oncall::counted(jobs, "job");
  };
  std::string question;
  if (last < std::ssize(plan)) {
    question = fmt::format("end the wait of {}{}", counted(std::ssize(plan) - last),
                           last > 0 ? ", and " : "");
  }
  if (last > 0) {
    const bool may_fail =
        std::ranges::any_of(plan, [](const auto& each) { return each.job.fails_at_next_death(); });
    question += fmt::format("start the {} attempt of {} {}{}", may_fail ? "last" : "next",
                            counted(last), last == 1 ? "now" : "within two minutes",
                            may_fail ? "; a job fails if its worker dies again" : "");
  }
  return agreed(consent, question);
}

// A later batch can list a job that an earlier one has moved.
void start_in_batches(oncall::JobStore& store, const PostponedOptions& options, StartsById& all) {
  const std::string reason(cut_text(options.reason, note_max));
  for (bool has_more = true; has_more;) {
    const std::vector<PostponedStart> batch = start_postponed(store, options.ids, reason, false);
    for (const PostponedStart& each : batch) {
      PostponedStart& known = all[each.job.id];
      if (known.result != "requeued" || each.result == "requeued") known = each;
    }
    const auto has = [&](const std::string& result) {
      return std::ranges::count(batch, result, &PostponedStart::result) > 0;
    };
    has_more = has("requeued") && (has("busy") || batch.size() == oncall::postponed_jobs_max);
  }
}

std::string start_result_text(const PostponedStart& start) {
  if (start.result == "stale") return "it is not postponed, or the application has rescheduled it";
  if (start.result == "busy") return "its row is locked; repeat this command";
  return fmt::format("its {} is {} {}", start.job.attempt_text(),
                     start.result == "eligible" ? "postponed until" : "due at",
                     start.job.start_text());
}

void print_starts(const StartsById& all, const PostponedOptions& options) {
  using Json = nlohmann::ordered_json;
  Json json = Json::array();
  for (const auto& [id, start] : all) {
    if (!options.database.json)
      fmt::print("{} {}: {}\n", printable(id), start.result, start_result_text(start));
    json.push_back({{"kind", options.kind},
                    {"id", id},
                    {"start_at", start.result == "stale" ? Json() : Json(start.job.start_at)},
                    {"result", start.result}});
  }
  if (options.database.json) fmt::print("{}\n", json_text(json));
}

}  // namespace

int requeue_postponed(const PostponedOptions& options) {
  if (ql3::is_blank(options.reason)) throw std::invalid_argument("reason must not be empty");
  if (std::ssize(options.ids) > page_size_max) {
    throw std::invalid_argument(fmt::format(
        "--postponed takes at most {} job ids; omit them to start all jobs", page_size_max));
  }
  Connection connection(connection_to(options.database));
  stores::JobStores stores(connection, options.kind);
  oncall::JobStore& store = stores.of(options.kind);
  const std::vector<PostponedStart> plan =
      start_postponed(store, options.ids, options.reason, true);
  StartsById all;
  if (!plan.empty() && confirm_start(plan, options.consent)) {
    try {
      start_in_batches(store, options, all);
    } catch (const StoreError&) {
      print_starts(all, options);
      throw;
    }
  } else {
    for (const PostponedStart& each : plan) all[each.job.id] = each;
  }
  for (const std::string& id : options.ids) all.try_emplace(id, PostponedStart{{}, "stale"});
  if (all.empty()) log::warn("no job of kind {} is postponed; see ql3 status", options.kind);
  print_starts(all, options);
  const bool is_complete = std::ranges::none_of(all, [](const auto& each) {
    return each.second.result == "stale" || each.second.result == "busy";
  });
  return is_complete && !all.empty() ? done : not_converged;
}

}  // namespace ql3::cli
