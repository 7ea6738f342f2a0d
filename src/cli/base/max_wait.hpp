// The options --max-wait, --max-age and --own-queues, which several commands take.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/base/command.hpp"

namespace ql3::cli {

// `into` gets whole seconds.
inline CLI::Option* add_limit(CLI::App& app, const std::string& name,
                              std::optional<std::int64_t>& into, const std::string& about) {
  return app
      .add_option_function<std::string>(
          name,
          [&into](const std::string& text) {
            const Milliseconds length = parse_duration(text).value_or(Milliseconds());
            into = std::chrono::ceil<std::chrono::seconds>(length).count();
          },
          about)
      ->check([](const std::string& text) {
        return duration_fault(text, std::chrono::seconds(1), std::chrono::days(365));
      })
      ->type_name("TIME");
}

// `otherwise` tells what applies without the option.
inline CLI::Option* add_max_wait(CLI::App& app, std::optional<std::int64_t>& into,
                                 const std::string& otherwise) {
  return add_limit(
      app, "--max-wait", into,
      "report due jobs that have waited for this long while none was taken (" + otherwise + ")");
}

inline CLI::Option* add_max_age(CLI::App& app, std::optional<std::int64_t>& into) {
  return add_limit(app, "--max-age", into, "a job that has run for longer needs attention");
}

inline CLI::Option* add_own_queues(CLI::App& app, bool& into) {
  return app.add_flag("--own-queues", into,
                      "do not fail for the queues of other owners, which this login cannot check");
}

}  // namespace ql3::cli
