#include "cli/presets/install_summary.hpp"

#include <algorithm>
#include <cstdio>
#include <sstream>

#include <fmt/format.h>

#include "cli/base/database_name.hpp"
#include "cli/base/output.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::presets {

void InstallSummary::add_queue(const Queue& queue, const std::string& notes) {
  const Preset& preset = queue.preset;
  Entry entry{
      queue.settings.kind,
      fmt::format("{}, in the table {}.{}", queue.settings.kind, queue.schema, preset.table),
      {}};
  const char* const verb = queue.installed_revision == 0 ? "adds" : "updates";
  if (!preset.index_name.empty()) {
    entry.details.push_back(
        fmt::format("{} the index {}, without blocking writes", verb, preset.index_name));
  }
  entry.details.push_back(
      preset.form == Form::trigger
          ? fmt::format("{} triggers that record the worker of each job{}", verb,
                        queue.settings.has_fence ? ", and refuse its writes after a requeue" : "")
          : "reads the worker of each job from its row, without a trigger");
  entry.details.push_back(fmt::format("{} {} small tables, views and functions in the schema {}",
                                      verb, preset.objects.size(), queue.home()));
  if (!queue.settings.then.empty()) entry.details.push_back("--then " + queue.settings.then);
  if (!queue.settings.table && !queue.settings.then_failed.empty()) {
    entry.details.push_back("--then-failed " + queue.settings.then_failed);
  }
  if (queue.settings.has_outbox) {
    entry.details.emplace_back("writes each recovery to an outbox there, for --on-recovery");
  }
  if (!preset.view.empty()) {
    entry.details.push_back(
        fmt::format("{} the view {} and the function {}", verb, preset.view, preset.transition));
  }
  std::istringstream lines(notes);
  for (std::string line; std::getline(lines, line);) {
    if (!line.empty()) entry.notes.push_back(line);
  }
  add(std::move(entry));
}

bool InstallSummary::add_detail(const std::string& kind, const std::string& detail) {
  const auto entry = std::ranges::find(entries_, kind, &Entry::kind);
  if (entry == entries_.end()) return false;
  entry->details.push_back(detail);
  return true;
}

std::string InstallSummary::text(const std::string& database) const {
  constexpr std::size_t entry_lines_max = 22;
  std::size_t lines = entries_.size();
  for (const Entry& entry : entries_) lines += entry.details.size() + entry.notes.size();
  const bool has_room = lines <= entry_lines_max || entries_.size() == 1;
  const std::size_t shown =
      has_room ? entries_.size() : std::min(entries_.size(), entry_lines_max - 2);

  std::string text = fmt::format("ql3 will set up recovery in {}.\n\n", printable(database));
  for (std::size_t at = 0; at < shown; ++at) {
    text += fmt::format("Queue {}\n", printable(entries_[at].title));
    if (!has_room) continue;
    for (const std::string& detail : entries_[at].details) {
      text += fmt::format("  - {}\n", printable(detail));
    }
    for (const std::string& note : entries_[at].notes) text += printable(note) + "\n";
  }
  if (shown < entries_.size()) text += fmt::format("and {} more\n", entries_.size() - shown);
  if (!has_room)
    text += "Each gets triggers, views, functions, small tables and at most one index.\n";
  return text +
         fmt::format(
             "\nTo see the SQL:  repeat this command with --dry-run\n"
             "To remove it:    {}\n\n",
             printed_command("detach", entries_.size() == 1 ? entries_.front().kind : "QUEUE"));
}

void InstallSummary::print(Connection& connection) const {
  fmt::print("{}", text(describe_database(connection)));
  std::fflush(stdout);
}

}  // namespace ql3::cli::presets
