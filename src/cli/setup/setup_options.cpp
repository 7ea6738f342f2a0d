#include "cli/setup/setup_options.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <sstream>

#include "cli/base/log.hpp"
#include "cli/base/database.hpp"
#include "cli/presets/attach_options.hpp"
#include "cli/base/signals.hpp"
#include "client/base/retry.hpp"
#include "client/database/login_observer.hpp"
#include "client/input/typed_text.hpp"

namespace ql3::cli::watch {

namespace {

bool may_appear_later(const StoreError& error) {
  return (error.retryable() && !is_login_rejection(error)) ||
         error.code() == StoreCode::not_ready || error.word() == no_queue_word;
}

// As the names of presets are read.
void normalize_kind(std::string& kind) {
  kind = input::lower_case(kind);
  std::ranges::replace(kind, '-', '_');
}

}  // namespace

SetupRequest SetupOptions::resolved() const {
  SetupRequest whole = request;
  if (!url.empty()) whole.database.dsn = url;
  for (std::string& kind : whole.kinds) normalize_kind(kind);
  std::string& preset = whole.queue.preset;
  if (!preset.empty()) preset = presets::load_preset(preset).name;
  return whole;
}

void add_setup_options(CLI::App& app, SetupOptions& into) {
  SetupRequest& request = into.request;
  app.add_option("URL", into.url, "the queue's database; overrides --dsn")->check(blank_fault);
  add_dsn_option(app, request.database.dsn);
  app.add_flag("--wait", into.wait, "wait for a database or queue that does not exist yet");
  presets::add_queue_options(app, request.queue);
  presets::add_lock_limits(app, request.queue.locks);
  add_consent_options(app, request.consent);
  CLI::Option* const view =
      app.add_option("--view", request.view, "source view of a custom queue; needs --kind")
          ->check(blank_fault);
  view->needs(app.add_option("--transition", request.transition,
                             "function that requeues a job of that view")
                  ->check(blank_fault)
                  ->needs(view));
  app.add_flag("--allow-published", request.allow_published,
               "create tables although a publication includes them");
}

void group_advanced_options(CLI::App& app) {
  const std::set<std::string> first_day = {
      "URL",          "--help",        "--dsn",         "--wait",    "--yes",        "--dry-run",
      "--max-deaths", "--max-runtime", "--no-trigger",  "--trigger", "--metrics",    "--notify",
      "--max-wait",   "--no-watcher",  "--report-only", "--then",    "--then-failed"};
  for (CLI::Option* const option : app.get_options()) {
    if (option->get_group() == app.option_defaults()->get_group() &&
        !first_day.contains(option->get_name()))
      option->group("Advanced");
  }
}

bool set_up_when_possible(const SetupOptions& options, const std::function<void()>& set_up) {
  constexpr auto pause = std::chrono::seconds(2);
  std::optional<SignalWatch> signals;
  std::string logged_hint;
  for (;;) {
    try {
      set_up();
      return !signals || !signals->shutdown().drain.stop_requested();
    } catch (const StoreError& error) {
      if (!options.wait || !may_appear_later(error)) throw;
      if (!signals) signals.emplace("stopping", "stopping");
      log::warn("waiting for the queue: {}", failure_reason(error));
      // The queue may never come, as in a database that only dispatches.
      const std::string& hint = error.server().hint;
      if (error.word() == no_queue_word && hint != logged_hint) {
        std::istringstream lines(hint);
        for (std::string line; std::getline(lines, line);) log::warn("hint: {}", line);
        logged_hint = hint;
      }
    }
    if (!sleep_until(boot_clock(), BootClock::now() + pause, signals->shutdown().drain))
      return false;
  }
}

}  // namespace ql3::cli::watch
