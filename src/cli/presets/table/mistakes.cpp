#include "cli/presets/table/mistakes.hpp"

#include <algorithm>
#include <cctype>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"
#include "cli/presets/table/placeholders.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "client/input/typed_text.hpp"

namespace ql3::cli::presets {

namespace {

void reject_stray_words_in(std::string_view option, const std::string& text, bool is_set_list) {
  // Also between quotes, where the server would accept it.
  if (text.contains(edit_marker)) {
    throw OptionError(option, fmt::format("this is still a template. Check it against the "
                                          "application's code, and replace or remove {}",
                                          edit_marker));
  }
  const std::vector<SqlToken> tokens = split_sql(option, text);
  const bool has_where = std::ranges::any_of(
      tokens, [](const SqlToken& each) { return each.depth == 0 && each.is("where"); });
  if (!is_set_list) {
    if (has_where) throw OptionError(option, "write only the condition, without WHERE");
    return;
  }
  // Neither word is reserved, so "set = 1" assigns a column.
  const bool has_verb = tokens.size() > 1 && (tokens[0].is("set") || tokens[0].is("update")) &&
                        (tokens[1].is_name() || tokens[1].is("("));
  if (has_verb) throw OptionError(option, "write only the assignments, without UPDATE or SET");
  if (has_where) {
    throw OptionError(option, "write only the assignments, without WHERE; ql3 selects the row");
  }
}

bool is_constant(const SqlToken& token) {
  return token.type == TokenType::string || token.type == TokenType::number || token.is("null");
}

bool ends_value(std::span<const SqlToken> rest) {
  return rest.empty() || rest[0].is(",") || rest[0].is(")") || rest[0].is("and") ||
         rest[0].is("or");
}

using TokenSpan = std::span<const SqlToken>;

std::vector<TokenSpan> split_at_commas(TokenSpan tokens) {
  std::vector<TokenSpan> parts;
  std::size_t start = 0;
  int depth = 0;
  for (std::size_t at = 0; at < tokens.size(); ++at) {
    if (tokens[at].is("(") || tokens[at].is("[")) ++depth;
    if (tokens[at].is(")") || tokens[at].is("]")) --depth;
    if (depth != 0 || !tokens[at].is(",")) continue;
    parts.push_back(tokens.subspan(start, at - start));
    start = at + 1;
  }
  parts.push_back(tokens.subspan(start));
  return parts;
}

// The items of "(a, b)" or "ROW(a, b)".
std::vector<TokenSpan> items_of_row(TokenSpan row) {
  if (!row.empty() && row[0].is("row")) row = row.subspan(1);
  if (row.size() < 3 || !row[0].is("(") || !row.back().is(")") || row[1].is("select")) return {};
  return split_at_commas(row.subspan(1, row.size() - 2));
}

// The SQL of a constant without its cast, or an empty string for any other expression.
std::string constant_of(TokenSpan value) {
  if (value.size() == 2 && value[0].is("-") && value[1].type == TokenType::number)
    return "-" + value[1].sql;
  const bool has_cast =
      (value.size() == 3 || (value.size() == 5 && value[3].is("."))) && value[1].is("::");
  if (value.size() != 1 && !has_cast) return {};
  const SqlToken& first = value[0];
  return is_constant(first) || first.is("true") || first.is("false") || first.is("default")
             ? first.sql
             : "";
}

// The branches of a single CASE, or else the expression itself.
std::vector<TokenSpan> results_of(TokenSpan value) {
  const auto is_case = [](const SqlToken& each) { return each.is("case"); };
  if (std::ranges::count_if(value, is_case) != 1 || !is_case(value[0]) || !value.back().is("end"))
    return {value};
  const auto ends_branch = [](const SqlToken& each) {
    return each.is("when") || each.is("else") || each.is("end");
  };
  std::vector<TokenSpan> results;
  for (auto at = value.begin(); at != value.end(); ++at) {
    if (at->is("then") || at->is("else"))
      results.emplace_back(at + 1, std::find_if(at + 1, value.end(), ends_branch));
  }
  return results;
}

}  // namespace

void reject_stray_words(const TableOptions& options) {
  reject_stray_words_in("--running", options.running, false);
  reject_stray_words_in("--requeue", options.requeue, true);
  reject_stray_words_in("--fail", options.fail, true);
  reject_stray_words_in("--fail-when", options.fail_when, false);
}

std::string missing_quotes(const std::string& name, const std::vector<std::string>& columns) {
  const auto found = std::ranges::find(columns, name, input::lower_case);
  if (found == columns.end() || *found == name) return {};
  return fmt::format("column {0} has capitals, so it needs double quotes: {1}", *found,
                     double_quoted(*found));
}

std::vector<std::string> idle_options(const Settings& settings, const TableOptions& options) {
  std::vector<std::string> notes;
  std::string cause;
  if (options.requeue.empty()) {
    cause = "there is no --requeue";
  } else if (settings.fail_on_death) {
    cause = "--on-death fail applies --fail at the first death";
  }
  if (!cause.empty()) {
    for (const auto& [option, value] :
         {std::pair("--requeue", options.requeue), std::pair("--then", options.then)}) {
      // Without --requeue, --then follows --fail.
      if (value.empty() || options.requeue.empty()) continue;
      notes.push_back(fmt::format("{} never runs, because {}", option, cause));
    }
    if (!options.fail_when.empty()) {
      notes.push_back(fmt::format("--fail-when has no effect, because {}", cause));
    }
  } else if (settings.max_deaths == 1) {
    notes.emplace_back("--requeue never runs after a death, because --max-deaths is 1");
  }
  if (options.fail.empty() && !settings.then_failed.empty()) {
    notes.emplace_back("--then-failed never runs, because there is no --fail");
  }
  if (!options.worker.empty() && (options.inserter_runs || !options.ignore_columns.empty())) {
    notes.emplace_back("--ignore-columns and --inserter-runs have no effect with --worker");
  }
  const std::vector<SqlToken> running = split_sql("--running", options.running);
  for (const std::string& name : ignored_columns(options)) {
    const auto is_column = [&](const SqlToken& each) {
      return each.is_name() && each.value == name;
    };
    if (std::ranges::none_of(running, is_column)) continue;
    notes.push_back(fmt::format("--ignore-columns has no effect on {}, because --running uses it",
                                double_quoted(name)));
  }
  return notes;
}

std::vector<ColumnValue> compared_values(std::string_view option, const std::string& text) {
  const std::vector<SqlToken> all = split_sql(option, text);
  std::vector<ColumnValue> values;
  for (std::span<const SqlToken> rest = all; rest.size() >= 3; rest = rest.subspan(1)) {
    if (rest[0].is_name() && rest[1].is("=") && is_constant(rest[2]) &&
        ends_value(rest.subspan(3))) {
      values.push_back({rest[0].value, rest[2].sql});
    } else if (is_constant(rest[0]) && rest[1].is("=") && rest[2].is_name() &&
               ends_value(rest.subspan(3))) {
      values.push_back({rest[2].value, rest[0].sql});
    } else if (rest[0].is_name() && rest[1].is("in") && rest[2].is("(")) {
      for (const SqlToken& item : rest.subspan(3)) {
        if (is_constant(item)) {
          values.push_back({rest[0].value, item.sql});
        } else if (!item.is(",")) {
          break;
        }
      }
    }
  }
  return values;
}

std::vector<ColumnValue> assigned_values(std::string_view option, const std::string& text) {
  std::vector<ColumnValue> values;
  const auto add = [&](TokenSpan column, TokenSpan value) {
    if (column.size() != 1) return;
    for (const TokenSpan result : results_of(value)) {
      if (const std::string sql = constant_of(result); !sql.empty())
        values.push_back({column[0].value, sql});
    }
  };
  const std::vector<SqlToken> tokens = split_sql(option, text);
  for (const TokenSpan assignment : split_at_commas(tokens)) {
    const auto sign =
        std::ranges::find_if(assignment, [](const SqlToken& each) { return each.is("="); });
    if (sign == assignment.end()) continue;
    const TokenSpan left(assignment.begin(), sign);
    const TokenSpan right(sign + 1, assignment.end());
    add(left, right);
    const std::vector<TokenSpan> columns = items_of_row(left);
    const std::vector<TokenSpan> items = items_of_row(right);
    for (std::size_t at = 0; at < std::min(columns.size(), items.size()); ++at)
      add(columns[at], items[at]);
  }
  return values;
}

}  // namespace ql3::cli::presets
