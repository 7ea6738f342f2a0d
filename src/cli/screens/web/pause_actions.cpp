// Pausing and resuming the recovery of a kind.
#include "cli/routing/request.hpp"
#include "cli/screens/web/action_report.hpp"
#include "cli/screens/web/values.hpp"

namespace ql3::cli::web {

namespace {

// Under ql3 watch, another host may have changed the pause a moment ago.
std::optional<oncall::Hold> present_pause(const Visit& visit, const std::string& kind) {
  watch::WatcherRequest(visit.connection, kind).wait();
  return visit.stores.of(kind).hold_of({});
}

Values pause_item(const std::string& kind, const std::optional<oncall::Hold>& pause) {
  return {{"link", "./"},
          {"name", kind},
          {"summary", pause ? "Recovery is paused: " + pause->text() : "Recovery is not paused."}};
}

// Returns paused, resumed, unchanged or stale.
std::string change_shown_pause(const Visit& visit, const std::string& kind) {
  const std::string reason = visit.fields.require("reason");
  oncall::JobStore& store = visit.stores.of(kind);
  if (visit.fields.require("action") == "pause")
    return store.set_paused(true, reason) ? "paused" : "unchanged";
  const std::optional<oncall::Hold> pause = present_pause(visit, kind);
  // No view shows a pause of the kind dispatch.
  if (!pause) return store.set_paused(false, reason) ? "resumed" : "unchanged";
  if (has_other_hold(visit.fields, kind, {}, pause)) return "stale";
  return store.end_hold({}, pause->token, reason) ? "resumed" : "stale";
}

}  // namespace

Page confirm_pause_action(const Visit& visit) {
  const std::string kind = visit.fields.require("kind");
  const std::optional<oncall::Hold> pause = present_pause(visit, kind);
  const bool pauses = visit.fields.require("action") == "pause";
  Values item = pause_item(kind, pause);
  item.emplace("stale", has_other_hold(visit.fields, kind, {}, pause));
  Page page{"confirm",
            pauses ? "Pause recovery" : "Resume recovery",
            {{"consequence", pauses ? "No job of this kind is requeued until you resume."
                                    : "ql3 requeues the jobs of dead workers again."},
             {"items", ValueList{item}},
             {"holds", ValueList{hold_field(kind, {}, pause)}}}};
  if (pauses) return page;
  const std::vector<oncall::Prediction> ending = oncall::predict_resume(visit.stores.of(kind));
  page.fates.emplace().add(ending);
  const char* const heading = "These jobs of dead workers will not run again:";
  if (!ending.empty())
    page.values.emplace("workers", ValueList{values_of(heading, {ending, 0, {}})});
  return page;
}

Page perform_pause_action(const Visit& visit) {
  const std::string kind = visit.fields.require("kind");
  const std::string result = change_shown_pause(visit, kind);
  ActionReport report;
  if (watch::WatcherRequest(visit.connection, kind).wait()) {
    report.add(pause_item(kind, visit.stores.of(kind).hold_of({})), result,
               result == "stale" ? "another pause has begun since the form was shown"
                                 : oncall::rejection_text(result));
  } else {
    report.add_unconfirmed(pause_item(kind, {}));
  }
  return report.page();
}

}  // namespace ql3::cli::web
