// ql3 doctor: whether the jobs of a worker that died now would come back.
#include <algorithm>
#include <memory>

#include <nlohmann/json.hpp>

#include "cli/command.hpp"
#include "cli/doctor/doctor.hpp"
#include "cli/exit_code.hpp"
#include "cli/options/database.hpp"
#include "cli/options/max_wait.hpp"
#include "cli/output.hpp"

namespace ql3::cli {

namespace {

struct DoctorOptions {
  DatabaseOptions database;
  std::optional<std::int64_t> max_wait;
};

void print_diagnosis_json(const doctor::Diagnosis& diagnosis) {
  using Json = nlohmann::ordered_json;
  const auto text_or_null = [](const std::string& text) {
    return text.empty() ? Json() : Json(text);
  };
  Json findings = Json::array();
  for (const doctor::Finding& finding : diagnosis.findings) {
    findings.push_back({{"level", name_of(finding.severity)},
                        {"check", finding.check},
                        {"kind", text_or_null(finding.kind)},
                        {"subject", text_or_null(finding.subject)},
                        {"text", finding.text},
                        {"fix", text_or_null(finding.fix)}});
  }
  const oncall::Seconds& seen = diagnosis.watcher_seen;
  fmt::print("{}\n", json_text(Json{{"ok", !diagnosis.has_failure()},
                                    {"database", diagnosis.database},
                                    {"kinds", diagnosis.kinds},
                                    {"watcher_seen_seconds", seen ? Json(*seen) : Json()},
                                    {"findings", findings}}));
}

void print_diagnosis_text(const doctor::Diagnosis& diagnosis) {
  constexpr std::size_t subject_width_max = 32;
  const std::vector<doctor::Finding> findings = diagnosis.condensed();
  std::size_t width = 0;
  for (const doctor::Finding& finding : findings) {
    width = std::clamp(finding.subject.size(), width, subject_width_max);
  }
  fmt::print("{}\n", printable(diagnosis.headline()));
  for (const doctor::Finding& finding : findings) {
    const bool is_failure = finding.severity == doctor::Severity::fail;
    const std::string subject =
        finding.subject.empty() ? "" : fmt::format("{:<{}}  ", printable(finding.subject), width);
    fmt::print("{:<4}  {}{}\n", is_failure ? "FAIL" : name_of(finding.severity), subject,
               printable(finding.sentence()));
  }
}

int run_doctor(const DoctorOptions& options) {
  // A standby has neither the workers' sessions nor ql3's unlogged tables.
  inspect::QueueReader reader(connection_to(options.database, "ql3 doctor"));
  const doctor::Diagnosis diagnosis =
      doctor::diagnose(reader, options.max_wait.value_or(doctor::default_max_wait));
  (options.database.json ? print_diagnosis_json : print_diagnosis_text)(diagnosis);
  return diagnosis.has_failure() ? not_converged : done;
}

Run declare_doctor(CLI::App& app) {
  const auto options = std::make_shared<DoctorOptions>();
  add_dsn_option(app, options->database.dsn);
  app.add_flag("--json", options->database.json, "print the result as JSON");
  add_max_wait(app, options->max_wait, "default 5min");
  app.footer(
      "Exit codes: 0 no failure, also with warnings; 1 a check failed; 4 database unreachable.\n"
      "Example: ql3 doctor --max-wait 15min");
  return [options] { return run_doctor(*options); };
}

const Command doctor_command(Group::first_day, "doctor",
                             "check that the jobs of a worker that died now would come back",
                             {DatabaseUrl::preferred, UnderWatch::direct}, declare_doctor);

}  // namespace

}  // namespace ql3::cli
