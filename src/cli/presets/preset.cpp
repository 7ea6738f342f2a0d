#include "cli/presets/preset.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/presets/preset_files.hpp"
#include "client/input/names.hpp"

namespace ql3::cli::presets {

namespace {

// The value of a line "-- KEY: value".
std::optional<std::string> directive(const std::string& line, std::string_view key) {
  const std::string mark = fmt::format("-- {}: ", key);
  if (!line.starts_with(mark)) return std::nullopt;
  return line.substr(mark.size());
}

// The lines after "-- Form: trigger" or "-- Form: column" belong only to that form.
std::string read_template(const std::string& name, Form form) {
  std::istringstream file(read_preset_file(name + ".sql"));
  const std::string_view other_form = form == Form::trigger ? "column" : "trigger";
  std::string text;
  bool is_skipping = false;
  for (std::string line; std::getline(file, line);) {
    if (const auto only = directive(line, "Form")) {
      is_skipping = *only == other_form;
    } else if (is_skipping) {
      continue;
    } else if (const auto included = directive(line, "Include")) {
      text += common_template(*included, form);
    } else if (const auto standalone = directive(line, "Include-in-home")) {
      // Users run such a file by hand too, so it knows only one schema.
      std::string part = common_template(*standalone, form);
      replace_in_template(part, "@schema@", "@home@");
      text += part;
    } else {
      text += line + "\n";
    }
  }
  return text;
}

// The header is the section without a name. A definition is a section named like its placeholder,
// and loses its comments and blank lines.
std::map<std::string, std::string> split_sections(const std::string& text) {
  std::map<std::string, std::string> sections;
  std::istringstream lines(text);
  std::string current;
  for (std::string line; std::getline(lines, line);) {
    if (const auto next = directive(line, "Section")) {
      current = *next;
    } else if (const auto defined = directive(line, "Define")) {
      current = fmt::format("@{}@", *defined);
      sections[current].clear();
    } else if (!current.starts_with('@')) {
      sections[current] += line + "\n";
    } else if (!line.empty() && !line.starts_with("--")) {
      sections[current] += (sections[current].empty() ? "" : "\n") + line;
    }
  }
  return sections;
}

std::string expand_definitions(std::string text,
                               const std::map<std::string, std::string>& sections) {
  // Definitions use each other, so no chain is longer than their number.
  for (std::size_t round = 0; round <= sections.size(); ++round) {
    bool changed = false;
    for (const auto& [name, definition] : sections) {
      if (name.starts_with('@') && replace_in_template(text, name, definition)) changed = true;
    }
    if (!changed) return text;
  }
  throw std::invalid_argument("a definition of the preset contains itself");
}

// Every name that follows "@home@." in the install script.
std::vector<std::string> objects_in_home(const Preset& preset) {
  constexpr std::string_view mark = "@home@.";
  std::string text = preset.install;
  replace_in_template(text, "@prefix@", preset.prefix());
  replace_in_template(text, "@records@", preset.records);
  std::set<std::string> names = {preset.source_name(), preset.requeue_name()};
  for (auto at = text.find(mark); at != std::string::npos; at = text.find(mark, at + 1)) {
    const auto start = text.begin() + static_cast<std::ptrdiff_t>(at + mark.size());
    const std::string name(start, std::find_if(start, text.end(), [](unsigned char each) {
                             return std::isalnum(each) == 0 && each != '_';
                           }));
    if (!name.empty()) names.insert(name);
  }
  return {names.begin(), names.end()};
}

// An attach can change the form, and then drops what only the other one has.
void retire_other_form(const Preset& other, Preset& preset) {
  std::ranges::set_difference(other.objects, preset.objects, std::back_inserter(preset.retired));
  if (other.index_name != preset.index_name && !other.index_name.empty()) {
    preset.retired.push_back(other.index_name);
  }
}

std::vector<std::string> header_values(const std::string& header, std::string_view key) {
  std::vector<std::string> values;
  std::istringstream lines(header);
  for (std::string line; std::getline(lines, line);) {
    if (const auto value = directive(line, key)) values.push_back(*value);
  }
  return values;
}

// A repeated key continues the value.
std::string header_text(const std::string& header, std::string_view key) {
  return fmt::format("{}", fmt::join(header_values(header, key), " "));
}

TableOptions parse_declaration(const std::string& header) {
  return {.running = header_text(header, "Running"),
          .requeue = header_text(header, "Requeue"),
          .fail = header_text(header, "Fail"),
          .fail_when = header_text(header, "Fail-when"),
          .then = header_text(header, "Then"),
          .type = header_text(header, "Type"),
          .ignore_columns = header_text(header, "Ignore-columns"),
          .inserter_runs = header_text(header, "Inserter-runs") == "yes",
          .pid = header_text(header, "Pid")};
}

void parse_preset_header(const std::string& header, Preset& preset) {
  const auto required = [&](std::string_view key) {
    const std::vector<std::string> values = header_values(header, key);
    if (values.size() == 1) return values.front();
    throw std::invalid_argument(
        fmt::format("preset {} needs one line \"-- {}: ...\"", preset.name, key));
  };
  preset.has_column_form = !header_values(header, "Worker").empty();
  preset.releases = required("Releases");
  preset.default_schema = required("Schema");
  preset.table = required("Table");
  if (!preset.declared) {
    preset.revision = std::stoi(required("Revision"));
    preset.records = required("Records");
    preset.view = required("View");
    preset.transition = required("Transition");
  }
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
  for (const std::string& line : header_values(header, "Retired")) {
    std::istringstream words(line);
    for (std::string name; words >> name;) preset.retired.push_back(name);
  }
  std::istringstream index(header_text(header, "Index"));
  index >> preset.index_name >> std::ws;
  std::getline(index, preset.index_definition);
}

void expand_templates(std::map<std::string, std::string> sections, Preset& preset) {
  sections.merge(split_sections(common_template("defaults", preset.form)));
  preset.notes += sections["notes"];
  preset.check = sections["check"] + common_template("check", preset.form);
  preset.install = expand_definitions(sections["install"], sections);
  preset.triggers = expand_definitions("@triggers@\n", sections);
  preset.finish = expand_definitions(sections["finish"], sections);
  preset.remove = common_template("remove");
  preset.damage = expand_definitions(common_template("damage", preset.form), sections);
}

Preset load_table_template(Form form) {
  Preset preset;
  preset.form = form;
  auto sections = split_sections(common_template("table", form));
  preset.revision = std::stoi(header_text(sections[""], "Revision"));
  preset.default_max_deaths = std::stoi(header_text(sections[""], "Max-deaths"));
  expand_templates(std::move(sections), preset);
  return preset;
}

Preset load_preset_file(const std::string& name, Form form) {
  Preset preset;
  preset.name = name;
  preset.kind = name;
  preset.form = form;
  std::replace(preset.kind.begin(), preset.kind.end(), '-', '_');
  const std::string text = read_template(name, form);
  auto sections = split_sections(text);
  if (!header_values(sections[""], "Running").empty()) {
    preset.declared = parse_declaration(sections[""]);
    preset.column_options = {header_text(sections[""], "Worker"),
                             header_text(sections[""], "Started")};
    parse_preset_header(sections[""], preset);
    preset.notes = sections["notes"];
    return preset;
  }
  if (!sections.contains("install")) {
    preset.is_script = true;
    preset.install = text;
    for (const std::string& line : header_values(text, "Undo")) preset.remove += line + "\n";
    return preset;
  }
  parse_preset_header(sections[""], preset);
  expand_templates(std::move(sections), preset);
  preset.objects = objects_in_home(preset);
  return preset;
}

Preset table_template(Form form, const std::string& kind) {
  // A database can have hundreds of attached tables.
  static const Preset with_trigger = load_table_template(Form::trigger);
  static const Preset with_column = load_table_template(Form::column);
  Preset preset = form == Form::trigger ? with_trigger : with_column;
  preset.kind = kind;
  preset.records = preset.prefix() + (form == Form::trigger ? "_attempts" : "_requeued");
  preset.objects = objects_in_home(preset);
  return preset;
}

}  // namespace

bool replace_in_template(std::string& text, std::string_view from, std::string_view to) {
  bool found = false;
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
    found = true;
  }
  return found;
}

std::string common_template(const std::string& name, Form form) {
  return read_template("common/" + name, form);
}

std::vector<std::string> preset_names() {
  std::vector<std::string> names;
  for (const std::filesystem::path file : preset_files()) {
    if (!file.has_parent_path() && file.extension() == ".sql") names.push_back(file.stem());
  }
  std::sort(names.begin(), names.end());
  return names;
}

Preset load_preset(const std::string& name, Form form) {
  const std::vector<std::string> names = preset_names();
  const std::optional<std::string> match = input::match_name(name, names);
  if (!match) {
    throw std::invalid_argument(
        names.empty()
            ? "no presets are installed in ../share/ql3/queues, relative to this program"
            : fmt::format("there is no preset \"{}\"; there are {}", name, fmt::join(names, ", ")));
  }
  Preset preset = load_preset_file(*match, Form::trigger);
  if (!preset.has_column_form || preset.declared) return preset;
  Preset other = load_preset_file(*match, Form::column);
  if (form == Form::column) std::swap(preset, other);
  retire_other_form(other, preset);
  return preset;
}

Preset preset_for_table(const std::string& name, const std::string& kind, const std::string& table,
                        const TableOptions& options) {
  const Form form = options.worker.empty() ? Form::trigger : Form::column;
  Preset preset = table_template(form, kind);
  retire_other_form(table_template(form == Form::column ? Form::trigger : Form::column, kind),
                    preset);
  // A later release may have attached the table by a declaration that this one lacks.
  const auto match = input::match_name(name, preset_names());
  const Preset named = match ? load_preset_file(*match, form) : Preset();
  preset.declared = named.declared.value_or(TableOptions());
  preset.name = custom_table_preset;
  preset.releases = "a job table";
  if (named.declared) {
    preset.name = named.name;
    preset.releases = named.releases;
    preset.has_column_form = named.has_column_form;
    preset.column_options = named.column_options;
    preset.default_schema = named.default_schema;
    preset.notes = named.notes + preset.notes;
    if (named.default_max_deaths) preset.default_max_deaths = named.default_max_deaths;
  }
  preset.table = table;
  return preset;
}

}  // namespace ql3::cli::presets
