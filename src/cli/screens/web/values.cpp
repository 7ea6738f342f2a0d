#include "cli/screens/web/values.hpp"

#include "cli/oncall/history.hpp"
#include "cli/oncall/job_details.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::web {

std::string job_link(const std::string& kind, const std::string& id) {
  return link_to("/job", {{"kind", kind}, {"id", id}});
}

Values values_of(const oncall::Job& job) {
  return {{"link", job_link(job.kind, job.id)},
          {"name", job.kind + " " + name_of(job)},
          {"state", job.state},
          {"summary", with_database_in_use(is_delayed(job) ? job.advice : summary_of(job))},
          {"delayed", is_delayed(job)},
          {"parked", job.state == "parked"},
          {"running", !is_delayed(job)},
          {"kind", job.kind},
          {"id", job.id},
          {"listed", true},
          {"type", job.type.empty() ? false : Value(job.type)},
          {"age", is_delayed(job) ? "" : age_text(job)},
          {"worker", job.worker.text()},
          {"brief_worker", is_delayed(job) ? "its worker has died" : job.worker.brief()},
          {"reason", with_database_in_use(job.reason)},
          {"run", job.run_id},
          {"checked", oncall::ago(job.check_age)},
          {"is_mirrored", !job.attempt.empty()},
          {"selection", selection_of(job)},
          {"selection_with_kind", selection_with_kind(job)}};
}

Values values_of_unlisted(const std::string& kind, const std::string& id) {
  return {{"link", job_link(kind, id)},
          {"name", kind + " " + id},
          {"state", "not listed"},
          {"kind", kind}};
}

Values values_of_unlisted(oncall::JobStore& store, const std::string& id) {
  Values values = values_of_unlisted(store.kind(), id);
  values.insert_or_assign("summary", oncall::summary_of_unlisted(store, id));
  return values;
}

Values values_of(const oncall::Attempt& attempt) {
  const auto or_none = [](const std::string& text) { return text.empty() ? "none" : text; };
  return {{"link", link_to("/dispatch", {{"attempt", attempt.uuid}})},
          {"name", attempt.request + " / " + attempt.item},
          {"state", oncall::plain_state(attempt.standing, attempt.is_unpermitted)},
          {"standing", attempt.standing},
          {"summary", summary_of(attempt)},
          {"attempt", attempt.uuid},
          {"action", attempt.action},
          {"arguments", attempt.arguments},
          {"caller", attempt.caller},
          {"began", oncall::ago(attempt.age)},
          {"caller_outcome", or_none(attempt.caller_outcome)},
          {"probe_outcome", or_none(attempt.probe_outcome)},
          {"operator_outcome", or_none(operator_outcome_text(attempt))},
          {"detail", or_none(attempt.detail)}};
}

ValueList values_of(const std::vector<oncall::Halt>& halts, const std::string& dsn) {
  const std::string advice = oncall::command_line({{}, "explain", {"dispatch", "none"}}, dsn);
  ValueList list;
  for (const oncall::Halt& halt : halts) {
    list.emplace_back(Values{{"halt", halt.is_manual() ? Value(halt.uuid) : false},
                             {"confirmation", halt.is_manual() ? false : Value(advice)},
                             {"reason", halt.reason},
                             {"origin", halt.origin()},
                             {"when", oncall::ago(halt.age)}});
  }
  return list;
}

void add_fate(const oncall::Prediction& prediction, const std::string& sentence, Values& item) {
  item.insert({{"fate", sentence}, {"fate_name", std::string(name_of(prediction.fate))}});
}

Values values_of(const std::string& heading, const stores::Bystanders& bystanders) {
  ValueList others;
  for (const oncall::Prediction& job : bystanders.jobs) {
    Values item = {{"link", job_link(job.kind, job.id)}, {"name", job.kind + " " + job.id}};
    add_fate(job, job.text + ".", item);
    others.emplace_back(item);
  }
  return {{"heading", heading},
          {"others", others},
          {"more", bystanders.unlisted > 0 ? Value(std::to_string(bystanders.unlisted)) : false},
          {"gaps", ValueList(bystanders.gaps.begin(), bystanders.gaps.end())}};
}

}  // namespace ql3::cli::web
