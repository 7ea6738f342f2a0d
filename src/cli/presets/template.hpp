// The SQL templates of queues/ and of the CLI: their parser, and the substitution of placeholders.
// queues/README.md describes the format.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ql3::cli::presets {

// By name, without the @ signs.
using ScriptValues = std::map<std::string, std::string, std::less<>>;

// Replaces each @name@ with its value, which must be quoted already. Values are not searched for
// placeholders, so user text stays text. A name is quoted differently where it begins a string
// literal: the value of "'name", if there is one, replaces '@name@ with its opening quote.
std::string fill_script(std::string_view text, const ScriptValues& values);

// The values of the lines "-- KEY: value".
std::vector<std::string> directive_values(std::string_view text, std::string_view key);

// The sections and definitions of one or more files.
class Template {
 public:
  // The section before the first name.
  static constexpr const char* header = "";

  // A file continues the header, and replaces the other parts that have the same name.
  void add(std::string_view text);
  void define(const std::string& name, std::string text) { definitions_[name] = std::move(text); }

  // With its definitions expanded. Empty if there is no such section.
  std::string section(std::string_view name) const;
  // Replaces each placeholder that has a definition. Throws std::invalid_argument if a definition
  // contains itself.
  std::string expand(std::string text) const;

 private:
  ScriptValues sections_;
  ScriptValues definitions_;
};

}  // namespace ql3::cli::presets
