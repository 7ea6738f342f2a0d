// A positional argument for another program's command line.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace ql3::cli {

// Collects the words unchanged. CLI11 would split "[a,b]" and drop "[]" in a list option, so this
// declares a single value with more parts than any command line has.
inline CLI::Option* add_program_words(CLI::App& app, const std::string& name,
                                      std::vector<std::string>& into, const std::string& about) {
  const CLI::callback_t store = [&into](const CLI::results_t& words) {
    into = words;
    return true;
  };
  return app.add_option(name, store, about)
      ->type_size(1 << 24)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->type_name("TEXT ...")
      ->required();
}

}  // namespace ql3::cli
