// The option --max-wait, which several commands take.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/command.hpp"

namespace ql3::cli {

// `into` gets whole seconds. `otherwise` tells what applies without the option.
inline CLI::Option* add_max_wait(CLI::App& app, std::optional<std::int64_t>& into,
                                 const std::string& otherwise) {
  return app
      .add_option_function<std::string>(
          "--max-wait",
          [&into](const std::string& text) {
            const Milliseconds length = parse_duration(text).value_or(Milliseconds());
            into = std::chrono::ceil<std::chrono::seconds>(length).count();
          },
          "report due jobs that have waited for this long while none was taken (" + otherwise + ")")
      ->check([](const std::string& text) {
        return duration_fault(text, std::chrono::seconds(1), std::chrono::days(365));
      })
      ->type_name("TIME");
}

}  // namespace ql3::cli
