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
          {"summary", with_database_in_use(summary_of(job))},
          {"kind", job.kind},
          {"id", job.id},
          {"listed", true},
          {"type", job.type.empty() ? false : Value(job.type)},
          {"age", age_text(job)},
          {"worker", job.worker.text()},
          {"brief_worker", job.worker.brief()},
          {"reason", with_database_in_use(job.reason)},
          {"run", job.run_id},
          {"checked", oncall::ago(job.check_age)},
          {"is_mirrored", !job.attempt.empty()},
          {"selection", job.attempt + ":" + percent_encode(job.id)}};
}

Values values_of_unlisted(const std::string& kind, const std::string& id) {
  return {
      {"link", job_link(kind, id)},
      {"name", kind + " " + id},
      {"state", "not listed"},
      {"summary", "Job " + id + " is not listed by its source, so there is nothing to recover."},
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
          {"state", attempt.standing},
          {"summary", summary_of(attempt)},
          {"attempt", attempt.uuid},
          {"action", attempt.action},
          {"arguments", attempt.arguments},
          {"caller", attempt.caller},
          {"began", oncall::ago(attempt.age)},
          {"caller_outcome", or_none(attempt.caller_outcome)},
          {"probe_outcome", or_none(attempt.probe_outcome)},
          {"operator_outcome", or_none(attempt.operator_outcome)},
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

oncall::Job parse_selection(const std::string& kind, const std::string& selection) {
  const std::size_t colon = selection.find(':');
  if (colon == std::string::npos) throw HttpError(400, "A selected job has no attempt.");
  return {.kind = kind,
          .id = percent_decode(selection.substr(colon + 1)),
          .attempt = selection.substr(0, colon)};
}

}  // namespace ql3::cli::web
