#include "cli/web/protection.hpp"

#include <algorithm>

#include "cli/control/routing.hpp"
#include "cli/oncall/query.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

// However often the page is refreshed, the checks keep a backend busy for a tenth of the time.
constexpr int examination_pause_factor = 9;
constexpr std::size_t findings_shown_max = 50;

ConnectionOptions typed_database(ConnectionOptions control) {
  control.dsn = watch::typed_dsn(control.dsn);
  return control;
}

Values finding_values(const doctor::Finding& finding) {
  Values values = {{"level", name_of(finding.severity)},
                   {"subject", finding.subject},
                   {"has_subject", !finding.subject.empty()},
                   {"text", finding.text}};
  if (!finding.fix.empty()) values.emplace("fix", finding.fix);
  return values;
}

}  // namespace

Protection::Protection(ConnectionOptions control)
    : reader_(typed_database(std::move(control))), database_("the queue's database") {
  if (!watch::is_routed()) return;
  try {
    database_ =
        oncall::fetch(reader_.connection(), "SELECT pg_catalog.current_database()").at(0)[0];
  } catch (const StoreError&) {
    // The page must start during an outage, which it then reports.
  }
  reader_.connection().drop();
}

void Protection::examine() {
  const Clock::Time began = BootClock::now();
  if (began < expires_) return;
  try {
    diagnosis_ = doctor::diagnose(reader_, doctor::default_max_wait);
  } catch (const StoreError& error) {
    diagnosis_.findings = {{doctor::Severity::fail, "unreadable", {}, {}, error.what()}};
  }
  reader_.connection().drop();
  expires_ = BootClock::now() + examination_pause_factor * (BootClock::now() - began);
  // The page has its own count of waiting jobs, and a database may serve only dispatches.
  std::erase_if(diagnosis_.findings, [](const doctor::Finding& finding) {
    return finding.check == "no_queue" || (finding.check == "waiting" && finding.fix.empty());
  });
}

void Protection::add_to(Page& page) {
  const std::lock_guard lock(mutex_);
  examine();
  std::vector<doctor::Finding> findings = diagnosis_.condensed();
  std::ranges::stable_sort(findings, std::ranges::greater(), &doctor::Finding::severity);
  if (findings.size() > findings_shown_max) findings.resize(findings_shown_max);
  ValueList list;
  for (const doctor::Finding& finding : findings) list.emplace_back(finding_values(finding));
  page.values.emplace("has_findings", !list.empty());
  page.values.emplace("findings", list);
  // An observer's role need not be able to read the queue's tables.
  const auto failures = std::ranges::count_if(diagnosis_.findings, [](const doctor::Finding& each) {
    return each.severity == doctor::Severity::fail && each.check != "unreadable";
  });
  if (failures == 0) return;
  page.values.emplace("failures", "ql3 doctor reports " + oncall::counted(failures, "failure"));
  page.values.erase("clear");
}

}  // namespace ql3::cli::web
