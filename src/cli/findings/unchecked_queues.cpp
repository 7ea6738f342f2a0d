#include "cli/findings/unchecked_queues.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/remedy.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::findings {

namespace {

bool was_never_used(inspect::QueueReader& reader, const presets::Queue& queue) {
  try {
    return !reader.rows(queue, inspect::QueueReader::section(queue, "never_used")).empty();
  } catch (const StoreError&) {
    return false;  // A table that cannot be read may have jobs.
  }
}

}  // namespace

// An unused table must not fail the check of a deploy that has set up the application's real queue.
Finding not_set_up_finding(inspect::QueueReader& reader, const presets::Queue& queue,
                           bool has_registered_queue) {
  const std::string& kind = queue.settings.kind;
  const std::string fix = "run " + setup_command(kind);
  const auto is_set_up = [](const presets::Queue& each) { return each.installed_revision != 0; };
  const inspect::QueueSnapshot all = reader.queues();
  if (queue.preset.is_often_unused &&
      (has_registered_queue || std::ranges::any_of(all, is_set_up)) &&
      was_never_used(reader, queue)) {
    return advisory(warning("not_set_up",
                            "ql3 is not set up for this queue, whose table has never held a job",
                            "if you begin to use it, " + fix)
                        .of(kind));
  }
  return advisory(failure("not_set_up", "ql3 is not set up for this queue", fix).of(kind));
}

// Only a warning, because an application that has changed its library may have left the table
// behind.
Finding unsupported_finding(const std::string& unsupported) {
  return advisory(warning("unsupported_release", unsupported,
                          "if it is in use, upgrade the library, or run " +
                              printed_command("setup", "--table NAME OPTIONS")));
}

Finding no_queue_finding(bool has_table, const std::string& unsupported) {
  if (!unsupported.empty() && !has_table)
    return failure("no_queue", unsupported, unsupported_finding(unsupported).fix);
  return failure(
      "no_queue",
      has_table ? "no queue is set up for this role" : "no queue was found in this database",
      "run " + printed_command("setup") + ", which suggests the options for a table of your own");
}

Finding unreadable_finding(const presets::Queue* queue, const char* what, const StoreError& error) {
  const std::string& message = error.server().message;
  std::string fix = error.server().hint;
  if (error.code() == StoreCode::denied && !fix.empty()) {
    fix.clear();
  } else if (error.code() == StoreCode::denied) {
    fix = queue == nullptr
              ? "connect as the owner of the queue's tables, which with the extension also needs "
                "the observer profile for its own kinds of job"
              : fmt::format(R"(connect as role "{}", which owns the queue's tables)",
                            queue->last_owner());
  }
  return failure("unreadable",
                 fmt::format("cannot see {} ({})", what, message.empty() ? error.what() : message),
                 fix)
      .of(queue == nullptr ? "" : queue->settings.kind);
}

Finding closed_queue_finding(const presets::Queue& queue) {
  const std::string fix = fmt::format(
      R"(connect as role "{}", or with the observer profile if the extension recovers the queue)",
      queue.last_owner());
  return advisory(failure("unreadable", "this login cannot check its jobs", fix))
      .of(queue.settings.kind);
}

// Only a warning, because a framework's migrations create job tables that many teams never use.
Finding unreported_queue_finding(const presets::Queue& queue) {
  const char* const text = queue.installed_revision == 0
                               ? "ql3 is not set up for this queue"
                               : "this queue is not registered, or this role cannot see that";
  return warning("not_set_up", text, "run ql3 doctor as the owner of its table")
      .of(queue.settings.kind);
}

bool is_new_tenant(const presets::Queue& queue, std::span<const presets::Queue> all) {
  return queue.installed_revision == 0 && queue.has_columns &&
         std::ranges::any_of(all, [&](const presets::Queue& each) {
           return each.installed_revision != 0 && each.preset.name == queue.preset.name;
         });
}

// A customer can sign up between two deploys, and nothing else tells of that tenant's stuck jobs.
Finding new_tenant_finding(const presets::Queue& queue) {
  Finding finding = warning(
      "not_set_up",
      fmt::format("ql3 is not set up in schema {}, so it neither sees nor recovers the jobs there",
                  queue.schema),
      "run " + setup_command(queue.settings.kind));
  finding.is_event = true;
  return finding.of(queue.settings.kind);
}

Finding other_owner_finding(const presets::Queue& queue) {
  Finding finding =
      warning("other_owner", "this login cannot check its jobs",
              fmt::format(R"(check and report them as role "{}")", queue.last_owner()));
  finding.is_event = true;
  return finding.of(queue.settings.kind);
}

Finding other_registry_finding(const std::string& obstacle, bool is_expected) {
  const std::string text = fmt::format("cannot see the queues of another role ({})", obstacle);
  if (is_expected) return advisory(warning("other_owner", text, {}));
  return advisory(failure(
      "other_owner", text,
      "if each owner checks its own queues, pass --own-queues to ql3 doctor and ql3 status"));
}

}  // namespace ql3::cli::findings
