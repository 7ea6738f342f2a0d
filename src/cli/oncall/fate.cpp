#include "cli/oncall/fate.hpp"

#include <map>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/queue_facts.hpp"
#include "cli/oncall/table_jobs.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::oncall {

namespace {

using inspect::number_of;
using inspect::text_of;

// What every preset knows of its jobs. `stop` is the effect of the earlier requests to stop the
// worker. Citus cannot join this with the view `fate`.
constexpr const char* common_fate_query = R"sql(
SELECT job.id, d.deaths, @home@.@prefix@_max_deaths() AS max_deaths, earlier.stop, earlier.is_named
  FROM unnest(@ids@::text[], @keys@::text[]) AS job (id, key)
  LEFT JOIN @home@.@prefix@_deaths AS d ON d.job_id = job.key AND NOT d.failed
  LEFT JOIN (
    SELECT s.id::text COLLATE "default" AS id,
           @home@.@prefix@_stop_effect_on(s.incarnation, s.id::text, s.lost_at) AS stop,
           EXISTS (SELECT FROM @home@.@prefix@_stops AS r
                    WHERE r.incarnation = s.incarnation COLLATE "C"
                      AND r.job_id = s.id::text COLLATE "C" AND r.lost_at = s.lost_at
                      AND (r.accepted_at IS NOT NULL OR r.expires_at > now())) AS is_named
      FROM @source@ AS s
     WHERE EXISTS (SELECT FROM @home@.@prefix@_stops) AND s.id::text = ANY (@ids@::text[])
  ) AS earlier ON earlier.id = job.id)sql";

struct Outlook {
  Fate fate;
  std::string text;
  bool has_ended = false;
};

Outlook cannot_tell(const std::string& why) {
  return {Fate::cannot_tell, "ql3 cannot tell what becomes of it, because " + why};
}

Outlook cannot_read(const StoreError& error) {
  const std::string& message = error.server().message;
  return cannot_tell(
      fmt::format("its queue cannot be read ({})", message.empty() ? error.what() : message));
}

// `job` has the columns of the view `fate` in queues/inspect, and those of the common query.
class FateRule {
 public:
  FateRule(const presets::Queue& queue, const nlohmann::json& job, Ending ending)
      : queue_(queue), job_(job), ending_(ending) {}

  Outlook decide() const { return queue_.settings.table ? of_table() : of_library(); }

 private:
  bool flag(const char* column) const { return job_.value(column, nlohmann::json()) == true; }

  // A spared job is charged no death. A stop for another job spares it, unless one names it too.
  bool is_spared() const {
    if (ending_ == Ending::stopped || flag("is_never_spared")) return false;
    return ending_ == Ending::bystander ? !flag("is_named") : text_of(job_, "stop") == "spared";
  }

  // The limit that this death reaches, as in count_death. Empty if there is none.
  std::string reached_limit(std::int64_t earlier_deaths) const {
    if (queue_.settings.fail_on_death) return "its queue has --on-death fail";
    if (is_spared()) return {};
    if (text_of(job_, "stop") == "repeated") return "it has overrun --max-runtime twice";
    const std::optional<std::int64_t> max_deaths = number_of(job_, "max_deaths");
    if (!max_deaths || earlier_deaths + 1 < *max_deaths) return {};
    return fmt::format("it reaches --max-deaths ({})", *max_deaths);
  }

  static Outlook fails(const std::string& why) { return {Fate::fails, "it fails, because " + why}; }

  // A library gives a spared job its attempt back, so its last attempt does not count.
  Outlook of_library() const {
    if (flag("is_withdrawn"))
      return {Fate::cancelled, "it ends, because the application has cancelled or removed it"};
    const std::string limit = reached_limit(number_of(job_, "deaths").value_or(0));
    if (flag("has_twin") && (!is_spared() || !limit.empty()))
      return {Fate::cancelled, "it ends, because an identical job is waiting"};
    if (flag("is_last") && !is_spared()) return fails("it has no attempt left");
    if (!limit.empty()) return fails(limit);
    if (flag("lacks_place")) return fails("its queue's policy allows no second retry for its key");
    return {Fate::runs_again,
            is_spared() ? "it is requeued without losing an attempt" : "it is requeued"};
  }

  // ql3 cannot give a table's job its attempt back. Without --fail, a job at its limit is left for
  // the operator, whose requeue then restarts the count.
  Outlook of_table_rows() const {
    const bool is_requeue = ending_ == Ending::requeue;
    const std::string used_up = text_of(job_, "used_up");
    Outlook stuck = {Fate::left,
                     "it stays marked as running, because it has no attempt left: " + used_up};
    if (!used_up.empty() && !is_requeue) return stuck;
    const std::int64_t recorded = number_of(job_, "recorded_deaths").value_or(0);
    if (flag("can_fail")) {
      if (only_fails_jobs(queue_)) return fails("its table has no --requeue");
      if (flag("is_last")) return fails("it has no attempt left (--fail-when)");
      const std::string limit =
          reached_limit(recorded == 0 ? 0 : number_of(job_, "deaths").value_or(0));
      if (!limit.empty()) return fails(limit);
    } else if (const std::string limit = reached_limit(recorded); !limit.empty() && !is_requeue) {
      return {Fate::left, "it stays marked as running until you requeue it, because " + limit};
    }
    if (!used_up.empty()) return stuck;
    if (flag("has_later_limit"))
      return cannot_tell("--requeue changes a column that limits its attempts");
    std::string text = "it is requeued";
    if (ending_ == Ending::bystander) text += ", but does not get its attempt back";
    if (flag("has_own_limit")) text += "; its library fails it if that was its last attempt";
    return {Fate::runs_again, text};
  }

  // A worker that exits may have handed its job to another process; see running_jobs.
  Outlook of_table() const {
    Outlook outlook = of_table_rows();
    const bool is_stop = ending_ == Ending::stopped || ending_ == Ending::bystander;
    if (!is_stop || outlook.fate == Fate::left) return outlook;
    if (flag("hands_jobs_on")) {
      return {Fate::left,
              "it stays marked as running until you requeue it, because other processes finish "
              "the jobs of its table"};
    }
    if (!flag("doubts_clean_exit")) return outlook;
    return cannot_tell(
        "no worker of its table was seen to finish a job yet. If this one exits with status 0, the "
        "job becomes unknown until you requeue it. Otherwise " +
        outlook.text);
  }

  const presets::Queue& queue_;
  const nlohmann::json& job_;
  const Ending ending_;
};

using Outlooks = std::map<std::string, Outlook>;

Outlooks read_outlooks(inspect::QueueReader& reader, const presets::Queue& queue,
                       std::span<const std::string> ids, Ending ending) {
  const auto literal = [](std::span<const std::string> texts) {
    return presets::sql_literal(array_parameter(texts));
  };
  std::map<std::string, nlohmann::json> jobs;
  std::vector<std::string> found;
  std::vector<std::string> keys;
  for (const nlohmann::json& row :
       reader.rows(queue, inspect::QueueReader::section(queue, "fate"), {{"ids", literal(ids)}})) {
    found.push_back(text_of(row, "id"));
    keys.push_back(row.contains("job_key") ? text_of(row, "job_key") : found.back());
    jobs[found.back()] = row;
  }
  Outlooks outlooks;
  for (const nlohmann::json& row :
       reader.rows(queue, common_fate_query, {{"ids", literal(found)}, {"keys", literal(keys)}})) {
    nlohmann::json& job = jobs.at(text_of(row, "id"));
    job.update(row);
    outlooks.emplace(text_of(row, "id"), FateRule(queue, job, ending).decide());
  }
  return outlooks;
}

// Nothing for a custom source.
std::optional<Outlooks> outlooks_in_queue(const std::string& kind, std::span<const std::string> ids,
                                          Ending ending) {
  std::optional<Outlooks> outlooks;
  if (queue_facts() == nullptr) return outlooks;
  queue_facts()->read([&](inspect::QueueReader& reader) {
    for (const presets::Queue& queue : reader.queues()) {
      if (queue.installed_revision == 0 || queue.settings.kind != kind) continue;
      presets::require_migrated(queue);
      outlooks = read_outlooks(reader, queue, ids, ending);
    }
  });
  return outlooks;
}

// A hold comes before the transition. A requeue or a release ends a park, but not a pause.
Outlooks held_outlooks(JobStore& store, std::span<const std::string> ids, Ending ending) {
  Outlooks outlooks;
  const std::optional<Hold> pause = ending == Ending::resume ? std::nullopt : store.hold_of({});
  const bool has_parks = !pause && ending != Ending::requeue && ending != Ending::release &&
                         !store.select("manual", {}, 1).empty();
  for (const std::string& id : ids) {
    if (pause) {
      outlooks[id] = {Fate::paused,
                      "it is not requeued while recovery is paused: " + pause->text()};
    } else if (const auto park = has_parks ? store.hold_of(id) : std::nullopt) {
      outlooks[id] = {Fate::parked, "it is not requeued while it is parked: " + park->text()};
    }
  }
  return outlooks;
}

}  // namespace

std::string_view name_of(Fate fate) {
  constexpr std::array<std::string_view, 7> names = {"runs_again", "fails",  "cancelled",  "left",
                                                     "parked",     "paused", "cannot_tell"};
  return names.at(static_cast<std::size_t>(fate));
}

std::vector<Prediction> predict_fates(JobStore& store, std::span<const std::string> ids,
                                      Ending ending) {
  Outlooks outlooks;
  Outlook others = cannot_tell("it is no longer running");
  others.has_ended = true;
  try {
    outlooks = held_outlooks(store, ids, ending);
    if (std::optional<Outlooks> own = outlooks_in_queue(store.kind(), ids, ending)) {
      outlooks.merge(*own);
    } else {
      others = cannot_tell("the transition of its custom source decides that");
    }
  } catch (const StoreError& error) {
    others = cannot_read(error);
  }
  std::vector<Prediction> predictions;
  for (const std::string& id : ids) {
    const Outlook& outlook = outlooks.try_emplace(id, others).first->second;
    predictions.push_back({store.kind(), id, outlook.fate, outlook.text, outlook.has_ended});
  }
  return predictions;
}

std::vector<Prediction> predict_releases(JobStore& store, std::span<const std::string> ids) {
  std::vector<Prediction> predictions = predict_fates(store, ids, Ending::release);
  const std::vector<DelayedJob> delayed = read_delayed_jobs(queue_facts(), store.kind());
  try {
    for (Prediction& each : predictions) {
      if (each.fate == Fate::paused) continue;
      const std::optional<Job> job = store.find(each.id);
      if (job ? job->has_dead_worker()
              : std::ranges::count(delayed, each.id, &DelayedJob::id) > 0) {
        each.text = "its worker is dead, so " + each.text;
      } else if (job) {
        each.awaits_death = job->was_alive();
        each.text =
            fmt::format("if its worker {}, {}", job->was_alive() ? "dies" : "is dead", each.text);
      }
    }
  } catch (const StoreError&) {
    // A release must work while the source is damaged.
  }
  return predictions;
}

std::vector<Prediction> predict_resume(JobStore& store) {
  std::vector<std::string> ids;
  try {
    for (const Job& job : store.list({.state = "dead", .limit = 1000, .with_details = false}))
      ids.push_back(job.id);
  } catch (const StoreError&) {
    // So must a resume.
  }
  if (ids.empty()) return {};
  std::vector<Prediction> predictions = predict_fates(store, ids, Ending::resume);
  std::erase_if(predictions, [](const Prediction& each) { return !each.ends_job(); });
  return predictions;
}

std::string obstacle_to_release(JobStore& store, const std::string& id) {
  if (store.is_releasable(id)) return {};
  const auto delayed = find_delayed_job(queue_facts(), store.kind(), id);
  return "it is not parked" + (delayed ? "; " + rejection_text(*delayed) : "");
}

void ShownFates::add(std::span<const Prediction> jobs) {
  for (const Prediction& job : jobs) {
    if (job.has_ended) continue;  // which no action changes
    // A form must not carry the ID itself, because browsers change line breaks.
    keys_.insert(fmt::format("{}.{:x}.{}{}", job.kind, std::hash<std::string>()(job.id),
                             name_of(job.fate), job.ends_job() ? ".now" : ""));
  }
}

void ShownFates::add_bystanders(std::span<const Prediction> jobs) {
  for (const Prediction& job : jobs) {
    if (job.fate != Fate::runs_again) add({&job, 1});
  }
}

Prediction unknown_fate(const std::string& kind, const std::string& id, const StoreError& error) {
  return {kind, id, Fate::cannot_tell, cannot_read(error).text};
}

std::string requeue_warning(JobStore& store, const Job& job) {
  const auto is_requeue = [](const Suggestion& each) { return each.subcommand == "requeue"; };
  if (job.state == "alive" || std::ranges::none_of(suggestions_for(job), is_requeue)) return {};
  const Prediction prediction = predict_fates(store, {&job.id, 1}, Ending::requeue).front();
  // To fail a job is the only recovery that a log of runs has.
  if (!prediction.ends_job() || only_fails_jobs(job.kind)) return {};
  const bool is_due = job.state == "parked" && job.has_dead_worker();
  return fmt::format("If you requeue {}it, {}.", is_due ? "or release " : "", prediction.text);
}

}  // namespace ql3::cli::oncall
