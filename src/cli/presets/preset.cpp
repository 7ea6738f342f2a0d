#include "cli/presets/preset.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/input/names.hpp"

namespace ql3::cli::presets {

namespace {

std::filesystem::path preset_folder() {
  return std::filesystem::read_symlink("/proc/self/exe").parent_path().parent_path() /
         "share/ql3/queues";
}

// The value of a line "-- KEY: value".
std::optional<std::string> directive(const std::string& line, std::string_view key) {
  const std::string mark = fmt::format("-- {}: ", key);
  if (!line.starts_with(mark)) return std::nullopt;
  return line.substr(mark.size());
}

std::string read_template(const std::string& name) {
  const std::filesystem::path path = preset_folder() / (name + ".sql");
  std::ifstream file(path);
  if (!file) throw std::invalid_argument(fmt::format("cannot read {}", path.string()));
  std::string text;
  for (std::string line; std::getline(file, line);) {
    const auto included = directive(line, "Include");
    text += included ? read_template("common/" + *included) : line + "\n";
  }
  return text;
}

// The header is the section without a name.
std::map<std::string, std::string> split_sections(const std::string& text) {
  std::map<std::string, std::string> sections;
  std::istringstream lines(text);
  std::string current;
  for (std::string line; std::getline(lines, line);) {
    if (const auto next = directive(line, "Section")) {
      current = *next;
    } else {
      sections[current] += line + "\n";
    }
  }
  return sections;
}

std::vector<std::string> header_values(const std::string& header, std::string_view key) {
  std::vector<std::string> values;
  std::istringstream lines(header);
  for (std::string line; std::getline(lines, line);) {
    if (const auto value = directive(line, key)) values.push_back(*value);
  }
  return values;
}

void parse_preset_header(const std::string& header, Preset& preset) {
  const auto required = [&](std::string_view key) {
    const std::vector<std::string> values = header_values(header, key);
    if (values.size() == 1) return values.front();
    throw std::invalid_argument(
        fmt::format("preset {} needs one line \"-- {}: ...\"", preset.name, key));
  };
  preset.revision = std::stoi(required("Revision"));
  preset.releases = required("Releases");
  preset.default_schema = required("Schema");
  preset.table = required("Table");
  preset.records = required("Records");
  preset.view = required("View");
  preset.transition = required("Transition");
  for (const std::string& limit : header_values(header, "Max-deaths")) {
    preset.default_max_deaths = std::stoi(limit);
  }
  for (const std::string& line : header_values(header, "Columns")) {
    std::istringstream words(line);
    std::string table;
    words >> table;
    for (std::string column; words >> column;) {
      preset.columns.push_back(fmt::format("{}.{}", table, column));
    }
  }
  std::istringstream index(fmt::format("{}", fmt::join(header_values(header, "Index"), " ")));
  index >> preset.index_name >> std::ws;
  std::getline(index, preset.index_definition);
}

}  // namespace

std::vector<std::string> preset_names() {
  std::vector<std::string> names;
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(preset_folder(), ignored)) {
    if (file.path().extension() == ".sql") names.push_back(file.path().stem());
  }
  std::sort(names.begin(), names.end());
  return names;
}

Preset load_preset(const std::string& name) {
  const std::vector<std::string> names = preset_names();
  const std::optional<std::string> match = input::match_name(name, names);
  if (!match) {
    throw std::invalid_argument(
        names.empty()
            ? fmt::format("no presets are installed in {}", preset_folder().string())
            : fmt::format("there is no preset \"{}\"; there are {}", name, fmt::join(names, ", ")));
  }
  Preset preset;
  preset.name = *match;
  preset.kind = *match;
  std::replace(preset.kind.begin(), preset.kind.end(), '-', '_');
  const std::string text = read_template(preset.name);
  auto sections = split_sections(text);
  if (!sections.contains("install")) {
    preset.is_script = true;
    preset.install = text;
    for (const std::string& line : header_values(text, "Undo")) preset.remove += line + "\n";
    return preset;
  }
  parse_preset_header(sections[""], preset);
  preset.notes = sections["notes"];
  preset.check = sections["check"] + read_template("common/check");
  preset.install = sections["install"];
  preset.remove = sections["remove"];
  return preset;
}

}  // namespace ql3::cli::presets
