// Options whose value is one of a fixed list of names.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace ql3::cli {

// Use as option->transform(choice_of({"a", "b"})). Case and separators are ignored, and the option
// receives the listed spelling.
CLI::Validator choice_of(const std::vector<std::string>& names);

}  // namespace ql3::cli
