#include "cli/presets/template.hpp"

#include <optional>
#include <sstream>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

namespace ql3::cli::presets {

namespace {

std::optional<std::string> directive_value(const std::string& line, std::string_view key) {
  if (!line.starts_with("-- ") || line.compare(3, key.size(), key) != 0) return std::nullopt;
  const std::string mark = fmt::format("-- {}: ", key);
  if (!line.starts_with(mark)) return std::nullopt;
  return line.substr(mark.size());
}

}  // namespace

std::string fill_script(std::string_view text, const ScriptValues& values) {
  std::string script;
  for (auto open = text.find('@'); open != std::string_view::npos; open = text.find('@')) {
    const std::size_t close = text.find('@', open + 1);
    if (close == std::string_view::npos) break;
    const std::string_view name = text.substr(open + 1, close - open - 1);
    const auto in_literal =
        text.substr(0, open).ends_with('\'') ? values.find(fmt::format("'{}", name)) : values.end();
    const bool begins_literal = in_literal != values.end();
    const auto value = begins_literal ? in_literal : values.find(name);
    const bool is_name = !name.empty() && value != values.end();
    script += text.substr(0, begins_literal ? open - 1 : open);
    script += is_name ? value->second : "@";
    text.remove_prefix((is_name ? close : open) + 1);
  }
  return script += text;
}

std::vector<std::string> directive_values(std::string_view text, std::string_view key) {
  std::vector<std::string> values;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    if (auto value = directive_value(line, key)) values.push_back(std::move(*value));
  }
  return values;
}

// Comments after the last blank line of a part describe the next one. A definition stands inside a
// statement, so it has no final line break.
void Template::add(std::string_view text) {
  std::string* current = &sections_[header];
  bool is_header = true;
  bool is_definition = false;
  std::string pending;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    const auto section = directive_value(line, "Section");
    const auto defined = directive_value(line, "Define");
    if (section || defined) {
      is_header = false;
      is_definition = defined.has_value();
      current = defined ? &definitions_[*defined] : &sections_[*section];
      current->clear();
      pending.clear();
    } else if (!is_header && (line.empty() || (line.starts_with("--") && !pending.empty()))) {
      pending += line + "\n";
    } else {
      if (is_definition && !current->empty()) *current += "\n";
      *current += std::exchange(pending, {}) + line + (is_definition ? "" : "\n");
    }
  }
}

std::string Template::section(std::string_view name) const {
  const auto found = sections_.find(name);
  return found == sections_.end() ? std::string() : expand(found->second);
}

std::string Template::expand(std::string text) const {
  // No chain of definitions is longer than their number.
  for (std::size_t round = 0; round <= definitions_.size(); ++round) {
    std::string next = fill_script(text, definitions_);
    if (next == text) return text;
    text = std::move(next);
  }
  throw std::invalid_argument("a definition of the preset contains itself");
}

}  // namespace ql3::cli::presets
