// The two steps that every action has: its confirmation, and its submission.
#include "cli/screens/web/screens.hpp"
#include "client/claim_token.hpp"
#include "core/names.hpp"

namespace ql3::cli::web {

namespace {

struct ActionSteps {
  Page (*confirm)(const Visit&);
  Page (*perform)(const Visit&);
};

ActionSteps steps_of(const Fields& fields) {
  const std::string name = fields.require("action");
  if (name == "stop") return {confirm_stop, perform_stop};
  if (name == "pause" || name == "resume") return {confirm_pause_action, perform_pause_action};
  if (is_dispatch_action(name)) return {confirm_dispatch_action, perform_dispatch_action};
  return {confirm_job_action, perform_job_action};
}

// A form that is shown again with an error keeps its holds. Otherwise it would act on a new pause
// that its reader has no reason to look for.
ValueList hidden_fields(const Fields& fields, const Page& page) {
  ValueList hidden;
  const auto add = [&](const char* name, const Value& value) {
    hidden.emplace_back(Values{{"name", name}, {"value", value}});
  };
  add("form", random_hex(16));
  for (const char* const name : {"action", "kind", "job", "attempt", "state", "halt", "hold"}) {
    for (const std::string& value : fields.all(name)) add(name, value);
  }
  if (!fields.find("hold") && page.values.contains("holds")) {
    for (const Value& hold : page.values.at("holds").list_value()) add("hold", hold);
  }
  if (!page.fates) return hidden;
  add("fate", "");  // even without a job, so that the action predicts again
  for (const std::string& key : page.fates->keys()) add("fate", key);
  return hidden;
}

// Empty if the input is valid.
std::string input_fault(const Fields& fields) {
  if (ql3::is_blank(fields.find("reason").value_or(""))) return "The reason must not be blank.";
  return fields.require("action") == "stop" ? grace_fault(fields) : "";
}

}  // namespace

Page confirm_action(const Visit& visit) {
  Page page = steps_of(visit.fields).confirm(visit);
  page.values.emplace("hidden", hidden_fields(visit.fields, page));
  page.values.emplace("typed_reason", visit.fields.find("reason").value_or(""));
  page.values.emplace("is_forced", visit.fields.find("force") == "yes");
  return page;
}

Page perform_action(const Visit& visit) {
  const std::string fault = input_fault(visit.fields);
  const std::vector<std::string> shown = visit.fields.all("fate");
  if (!fault.empty() || !shown.empty()) {
    Page page = confirm_action(visit);
    const bool has_surprise =
        !shown.empty() && page.fates && !oncall::ShownFates(shown).covers(*page.fates);
    if (page.name == "confirm") page.status = fault.empty() ? 409 : 400;
    if (!fault.empty()) page.values.emplace("error", fault);
    if (has_surprise) page.values.emplace("surprise", oncall::new_fates_text);
    if (has_surprise || !fault.empty()) return page;
  }
  return steps_of(visit.fields).perform(visit);
}

}  // namespace ql3::cli::web
