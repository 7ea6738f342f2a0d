#include "cli/findings/custom_source.hpp"

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"
#include "cli/queue_db/script.hpp"

namespace ql3::cli::findings {

namespace {

constexpr const char* custom_source_query =
#include "cli/findings/sql/custom_source.sql.inc"
    ;

constexpr const char* transition_signature =
    "(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) "
    "returns boolean";

}  // namespace

CustomSource read_custom_source(Connection& connection, const std::string& kind,
                                const Supervision& supervision) {
  using presets::sql_literal;
  std::string given;
  if (supervision.watched) {
    given = fmt::format("SELECT {}::text, {}::text, {}::name",
                        sql_literal(watch::without_escapes(supervision.watched->view)),
                        sql_literal(watch::without_escapes(supervision.watched->transition)),
                        sql_literal(supervision.watched->owner));
  } else if (supervision.is_attached) {
    given = "SELECT relation, transition, NULL::name FROM ql3.sources WHERE kind = " +
            sql_literal(kind);
  } else {
    return {};
  }
  const std::vector<oncall::Row> rows = oncall::rows_of(
      watch::query_pinned(connection, watch::fill_script(custom_source_query, {{"given", given}})));
  if (rows.empty()) return {};
  return {rows[0][0], rows[0][1], rows[0][2], rows[0].flag(3)};
}

std::optional<Finding> find_broken_transition(const std::string& kind, const CustomSource& source) {
  if (source.fault.empty()) return std::nullopt;
  const std::string wanted = source.transition + transition_signature;
  std::string cause = "does not exist";
  std::string fix = fmt::format(R"(create it again as role "{}": {})", source.role, wanted);
  if (source.fault == "old") {
    cause = "takes three arguments, and ql3 calls only one with five";
    fix = fmt::format(R"(as role "{}", add the function {}, and let it change the job only if the )"
                      "first three arguments still match its id, run_id and lost_at",
                      source.role, wanted);
  } else if (source.fault == "result") {
    cause = "does not return one boolean";
  } else if (source.fault == "owner") {
    cause = "does not belong to the owner of its source";
    fix = fmt::format(R"(make role "{}" its owner)", source.role);
  } else if (source.fault == "denied") {
    cause = fmt::format(R"(cannot be called by role "{}")", source.role);
    fix = "let that role execute the function, and use its schema";
  }
  Finding finding = failure("transition_broken",
                            fmt::format("its transition {} {}", source.transition, cause), fix)
                        .of(kind);
  finding.title = fmt::format("No job of kind {} can be requeued", kind);
  return finding;
}

std::vector<Finding> examine_custom_source(const std::string& kind, const Supervision& supervision,
                                           const oncall::KindCounts* counts,
                                           bool needs_waiting_jobs) {
  std::string text =
      "this is a custom source, so its waiting jobs and idle workers are not checked";
  // Jobs that no supervisor has reached have no due time, so checks_overdue cannot count them.
  if (counts != nullptr && counts->jobs.contains("unchecked") && counts->jobs.at("unchecked") > 0) {
    text += "; there is no current check of " +
            oncall::counted(counts->jobs.at("unchecked"), "running job");
  }
  std::vector<Finding> found = {{Severity::ok, "custom_source", kind, {}, text}};
  if (needs_waiting_jobs) {
    found.front().severity = Severity::warn;
    found.front().fix = fmt::format(
        "to check them, first set up its table with --table, as another kind. That needs a table "
        "without forced row security. Only when ql3 doctor passes for the new kind, give up this "
        "transition and probe: run {}",
        printed_command("detach", kind));
  }
  std::set<std::string> names;
  for (const WorkerVerdict& verdict : supervision.verdicts) {
    if (!verdict.is_verified || !names.insert(verdict.worker.name).second) continue;
    found.push_back(
        {Severity::ok, "protected_by_probe", kind, verdict.worker.name, "protected by a probe"});
  }
  return found;
}

}  // namespace ql3::cli::findings
