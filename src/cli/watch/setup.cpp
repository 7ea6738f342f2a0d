#include "cli/watch/setup.hpp"

#include <algorithm>
#include <cstdio>
#include <stdexcept>

#include <fmt/ranges.h>

#include "cli/log.hpp"
#include "cli/presets/commands.hpp"
#include "cli/presets/quoting.hpp"
#include "client/store_error.hpp"
#include "core/names.hpp"

namespace ql3::cli::watch {

namespace {

class SourceSetup {
 public:
  SourceSetup(const SetupRequest& request, bool bridged)
      : request_(request), bridged_(bridged), queue_(connection_to(request.database)) {}

  std::vector<SourceName> run() {
    if (!request_.consent.yes && perform({true, false}) &&
        !agreed(request_.consent, "run this SQL")) {
      return {};
    }
    if (!request_.consent.dry_run) perform({false, true});
    std::vector<SourceName> sources = registered();
    std::erase_if(sources, [&](const SourceName& source) { return !is_selected(source.kind); });
    if (sources.empty()) throw_nothing_found();
    if (only_said(request_.consent.dry_run, "install nothing and start to supervise")) return {};
    return sources;
  }

 private:
  bool is_selected(const std::string& kind) const {
    const auto& kinds = request_.kinds;
    return kinds.empty() || std::find(kinds.begin(), kinds.end(), kind) != kinds.end();
  }

  std::vector<SourceName> registered() {
    if (bridged_) return registered_sources(queue_);
    const Result rows = queue_.query(
        "SELECT kind, names_workers FROM ql3.ql3_kinds() WHERE kind <> 'dispatch'", {}, act_limit);
    std::vector<SourceName> sources;
    for (int row = 0; row < rows.rows(); ++row) {
      sources.push_back({std::string(rows.text(row, 0)), {}, {}, {}, rows.boolean(row, 1)});
    }
    return sources;
  }

  bool is_registered(const SourceName& wanted) {
    for (const SourceName& source : registered()) {
      if (source.kind != wanted.kind) continue;
      if (!bridged_ || (source.view == wanted.view && source.transition == wanted.transition)) {
        return true;
      }
      throw std::invalid_argument(
          fmt::format("kind {} is registered for {} and {}; detach it first", source.kind,
                      source.view, source.transition));
    }
    return false;
  }

  // Prints or runs the missing steps. Returns whether there were any.
  bool perform(const Consent& consent) {
    bool any = false;
    if (request_.view.empty()) {
      for (const presets::Queue& queue : presets::detect_queues(queue_)) {
        if (is_usable(queue) && add_preset(queue, consent)) any = true;
      }
    } else {
      any = add_source(own_source(), consent);
    }
    std::fflush(stdout);
    return any;
  }

  bool is_usable(const presets::Queue& queue) {
    if (!is_selected(queue.settings.kind)) return false;
    std::string obstacle;
    if (!queue.has_columns) {
      obstacle = "it lacks the columns of " + queue.preset.releases;
    } else if (bridged_ &&
               queue_.query("SELECT current_user", {}, act_limit).text(0, 0) != queue.owner) {
      obstacle = fmt::format("connect as role \"{}\", which owns it", queue.owner);
    }
    if (obstacle.empty()) return true;
    log::warn("skipping {}.{}: {}", queue.schema, queue.preset.table, obstacle);
    return false;
  }

  static SourceName name_of(const presets::Queue& queue) {
    const std::string schema = presets::sql_identifier(queue.schema);
    return {queue.settings.kind, schema, schema + "." + queue.preset.view,
            schema + "." + queue.preset.transition, true};
  }

  bool add_preset(const presets::Queue& queue, const Consent& consent) {
    const bool attaches = queue.installed_revision < queue.preset.revision ||
                          (!bridged_ && !is_registered(name_of(queue)));
    if (attaches) {
      presets::AttachRequest attach;
      attach.preset = queue.preset.name;
      attach.schema = queue.schema;
      attach.install_only = bridged_;
      presets::attach_preset(request_.database, attach, consent);
    }
    if (!bridged_) return attaches;
    // A second queue of the same preset gets its kind only when it is installed.
    const auto now =
        presets::choose_queue(presets::detect_queues(queue_, queue.preset), queue.schema);
    return add_source(name_of(now.value_or(queue)), consent) || attaches;
  }

  SourceName own_source() {
    if (request_.kinds.size() != 1 || !is_kind(request_.kinds[0]) ||
        request_.kinds[0] == "dispatch") {
      throw std::invalid_argument(
          "--view needs one --kind of lower-case letters, digits and underscores, other than "
          "dispatch");
    }
    SourceName source =
        resolve_source(queue_, request_.kinds[0], request_.view, request_.transition);
    Remote remote(connection_to(request_.database));
    describe_source(remote, source);  // an unsuitable view must not be registered
    return source;
  }

  bool add_source(const SourceName& source, const Consent& consent) {
    if (is_registered(source)) return false;
    const std::string script =
        bridged_
            ? registration_script(queue_, source)
            : fmt::format(
                  "SELECT ql3.ql3_attach_source('{}', {}, {});\n", source.kind,
                  presets::sql_literal(source.view),
                  presets::sql_literal(source.transition + "(text,text,timestamptz,text,jsonb)"));
    if (consent.dry_run) {
      fmt::print("\n{}", script);
    } else {
      queue_.run(script, act_limit);
    }
    return true;
  }

  [[noreturn]] void throw_nothing_found() const {
    std::vector<std::string> tables;
    for (const std::string& name : presets::preset_names()) {
      tables.push_back(fmt::format("{} ({})", presets::load_preset(name).table, name));
    }
    throw StoreError(
        "55000",
        {request_.kinds.empty()
             ? "found no queue to watch"
             : fmt::format("found no queue of kind {}", fmt::join(request_.kinds, ", ")),
         fmt::format("Looked in every schema for these tables: {}.", fmt::join(tables, ", ")),
         "Run the queue's migrations first. For a custom queue, pass --kind, --view and "
         "--transition."});
  }

  const SetupRequest& request_;
  const bool bridged_;
  Connection queue_;
};

}  // namespace

std::vector<SourceName> set_up_sources(const SetupRequest& request, bool bridged) {
  return SourceSetup(request, bridged).run();
}

}  // namespace ql3::cli::watch
