#include "cli/oncall/dispatches.hpp"

#include <fmt/format.h>

namespace ql3::cli::oncall {

std::vector<Attempt> find_attempts(Connection& connection, const std::string& search) {
  const std::string statement = fmt::format(
      "SELECT attempt, request_uid, item, standing, state, action, arguments, writer,"
      " writer_outcome, judged_outcome, override_outcome, detail, {}"
      " FROM ql3.ql3_find_dispatches($1::text)",
      age_of("claimed_at"));
  std::vector<Attempt> attempts;
  for (const Row& row : fetch(connection, statement, {search})) {
    attempts.push_back({row[0], row[1], row[2], row[3], row[4], row[5], row[6], row[7], row[8],
                        row[9], row[10], row[11], row.age(12)});
  }
  return attempts;
}

std::string meaning_of_standing(const std::string& standing) {
  if (standing == "claimed") return "the caller has not been permitted to send it yet";
  if (standing == "in flight") return "the caller has not reported a definite outcome yet";
  if (standing == "overdue") return "the caller reported no definite outcome in time";
  if (standing == "unknown") return "a check could not tell whether the action happened";
  if (standing == "conflict") return "its outcomes disagree, or it may have run twice";
  if (standing == "released") return "it had no effect, so the same key can be sent again";
  if (standing == "failed" || standing == "not_sent")
    return "it had no effect, and a retry with the same key sends nothing";
  return "no action is needed";
}

std::string summary_of(const Attempt& attempt) {
  return fmt::format("Dispatch {} / {} is {}{}: {}.", attempt.request, attempt.item,
                     attempt.standing == "conflict" ? "in "
                     : attempt.is_undecided()       ? ""
                                                    : "recorded as ",
                     attempt.standing, meaning_of_standing(attempt.standing));
}

std::vector<Suggestion> suggestions_for(const Attempt& attempt) {
  const auto record = [&](const std::string& finding, const char* outcome) {
    return Suggestion{"If the external system shows that it " + finding,
                      "override",
                      {attempt.uuid, outcome},
                      {"--state", attempt.standing, "--reason", "checked the external system"}};
  };
  std::vector<Suggestion> all;
  if (attempt.is_undecided()) {
    all = {record("succeeded", "succeeded"), record("failed", "failed"),
           record("was never sent", "not_sent")};
  }
  if (attempt.reported_no_success() && attempt.state != "released" &&
      attempt.state != "succeeded" && attempt.standing != "conflict") {
    all.push_back({"If it had no effect, and a retry should send it",
                   "release-dispatch",
                   {attempt.request, attempt.item},
                   {"--reason", "checked the external system"}});
  }
  return all;
}

}  // namespace ql3::cli::oncall
