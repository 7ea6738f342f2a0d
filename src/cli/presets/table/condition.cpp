#include "cli/presets/table/condition.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/presets/quoting.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "cli/presets/table/sql_text.hpp"

namespace ql3::cli::presets {

namespace {

constexpr std::string_view running_option = "--running";
constexpr int condition_depth_max = 50;

// Whether every session reads the same time from a constant, whatever its clock and settings.
bool is_fixed_time(std::string_view type, const std::string& text) {
  if (type != "timestamptz" && type != "timestamp" && type != "date") return true;
  if (text == "infinity" || text == "-infinity" || text == "epoch") return true;
  constexpr std::size_t date_length = 10;
  const bool is_iso = text.size() >= date_length && text[4] == '-' && text[7] == '-';
  return is_iso &&
         (type != "timestamptz" || text.find_first_of("Z+-", date_length) != std::string::npos);
}

class ConditionParser {
 public:
  ConditionParser(std::string_view text, const std::vector<TableColumn>& columns,
                  std::string_view row)
      : tokens_(split_sql(running_option, text)), columns_(columns), row_(row) {}

  std::string run() {
    const bool is_too_deep = std::ranges::any_of(
        tokens_, [](const SqlToken& token) { return token.depth > condition_depth_max; });
    if (is_too_deep) throw OptionError(running_option, "it has too many nested parentheses");
    std::string sql = disjunction();
    if (at_ < tokens_.size()) reject();
    return sql;
  }

 private:
  // A column, a field of a JSON column, a constant, or a condition in parentheses.
  struct Operand {
    std::string sql;
    const TableColumn* column = nullptr;  // null for a field too
    const SqlToken* constant = nullptr;
  };

  [[noreturn]] void reject() const {
    if (at_ >= tokens_.size()) throw OptionError(running_option, "the condition is incomplete");
    throw OptionError(
        running_option,
        fmt::format("unexpected {}; the condition may only compare columns with constants (=, <, "
                    "IN, IS NULL, ->>, AND, OR, NOT), without functions, casts or arithmetic",
                    tokens_[at_].sql));
  }

  bool accept(std::string_view keyword_or_symbol) {
    const bool found = at_ < tokens_.size() && tokens_[at_].is(keyword_or_symbol);
    if (found) ++at_;
    return found;
  }

  std::string_view accept_any(std::initializer_list<std::string_view> choices) {
    for (const std::string_view each : choices) {
      if (accept(each)) return each;
    }
    return {};
  }

  void expect(std::string_view keyword_or_symbol) {
    if (!accept(keyword_or_symbol)) reject();
  }

  static std::string joined(const std::vector<std::string>& parts, std::string_view separator) {
    return parts.size() == 1 ? parts.front() : fmt::format("({})", fmt::join(parts, separator));
  }

  // NOLINTBEGIN(misc-no-recursion): run() limits the depth
  std::string disjunction() {
    std::vector<std::string> parts = {conjunction()};
    while (accept("or")) parts.push_back(conjunction());
    return joined(parts, " OR ");
  }

  std::string conjunction() {
    std::vector<std::string> parts = {negation()};
    while (accept("and")) parts.push_back(negation());
    return joined(parts, " AND ");
  }

  std::string negation() {
    bool is_negated = false;
    while (accept("not")) is_negated = !is_negated;
    const std::string sql = predicate();
    return is_negated ? fmt::format("(NOT {})", sql) : sql;
  }

  std::string predicate() {
    const Operand left = operand();
    if (const auto symbol = accept_any({"=", "<>", "!=", "<", "<=", ">", ">="}); !symbol.empty()) {
      return comparison(left, symbol == "!=" ? "<>" : symbol, operand());
    }
    if (left.constant != nullptr) {
      throw OptionError(running_option, fmt::format("{} is compared with no column", left.sql));
    }
    if (accept("is")) return test_of(left);
    const bool is_negated = accept("not");
    if (!accept("in")) {
      if (is_negated) reject();
      return left.sql;
    }
    expect("(");
    std::vector<std::string> parts = {comparison(left, "=", operand())};
    while (accept(",")) parts.push_back(comparison(left, "=", operand()));
    expect(")");
    return is_negated ? fmt::format("(NOT {})", joined(parts, " OR ")) : joined(parts, " OR ");
  }

  std::string test_of(const Operand& left) {
    const bool is_negated = accept("not");
    if (accept("distinct")) {
      expect("from");
      return fmt::format("({} IS {}TRUE)", comparison(left, "=", operand()),
                         is_negated ? "" : "NOT ");
    }
    const std::string_view value = accept_any({"null", "true", "false"});
    if (value.empty()) reject();
    return fmt::format("({} IS {}{})", left.sql, is_negated ? "NOT " : "", value);
  }

  Operand operand() {
    Operand result = primary();
    for (;;) {
      const std::string_view arrow = accept_any({"->", "->>", "#>", "#>>"});
      if (arrow.empty()) return result;
      if (result.constant != nullptr) reject();
      result = {comparison(result, arrow, primary())};
    }
  }

  Operand primary() {
    if (accept("(")) {
      Operand inner = {disjunction()};
      expect(")");
      return inner;
    }
    const bool is_negative = accept("-");
    if (at_ >= tokens_.size()) reject();
    const SqlToken& token = tokens_[at_];
    if (token.is("null")) throw OptionError(running_option, "use IS NULL or IS NOT NULL");
    if (is_negative ? token.type != TokenType::number : token.type == TokenType::symbol) reject();
    ++at_;
    if (!token.is_name() || token.is("true") || token.is("false")) {
      return {is_negative ? fmt::format("(-{})", token.sql) : token.sql, nullptr, &token};
    }
    const TableColumn& column = column_named(token);
    return {column_of(row_, column), &column};
  }
  // NOLINTEND(misc-no-recursion)

  const TableColumn& column_named(const SqlToken& name) {
    if (accept(".")) throw OptionError(running_option, "name the columns without their table");
    if (accept("(")) {
      throw OptionError(running_option,
                        fmt::format("{}(...) is not possible; the condition may only compare "
                                    "columns with constants, without functions",
                                    name.sql));
    }
    const auto found = std::ranges::find(columns_, name.value, &TableColumn::name);
    if (found != columns_.end()) return *found;
    std::vector<std::string> names;
    names.reserve(columns_.size());
    for (const TableColumn& each : columns_) names.push_back(each.name);
    if (const std::string cause = missing_quotes(name.value, names); !cause.empty()) {
      throw OptionError(running_option, cause);
    }
    for (std::string& each : names) each = double_quoted(each);
    throw OptionError(running_option,
                      fmt::format("column {} does not exist. A string needs single quotes. The "
                                  "columns are {}",
                                  double_quoted(name.value), fmt::join(names, ", ")));
  }

  static std::string comparison(const Operand& left, std::string_view symbol,
                                const Operand& right) {
    if ((left.constant == nullptr) == (right.constant == nullptr)) {
      throw OptionError(
          running_option,
          fmt::format("{} needs a column on one side and a constant on the other", symbol));
    }
    const TableColumn* const column = left.constant == nullptr ? left.column : right.column;
    const SqlToken& constant = left.constant == nullptr ? *right.constant : *left.constant;
    if (column != nullptr && !is_fixed_time(column->type, constant.value)) {
      throw OptionError(running_option,
                        fmt::format("{} depends on the clock or the session; write a time such as "
                                    "'2000-01-31 00:00Z'",
                                    constant.sql));
    }
    const std::string schema = column == nullptr ? "pg_catalog" : column->operator_schema;
    return fmt::format("({} {} {})", left.sql, qualified_operator(schema, symbol), right.sql);
  }

  std::vector<SqlToken> tokens_;
  std::size_t at_ = 0;
  const std::vector<TableColumn>& columns_;
  std::string_view row_;
};

}  // namespace

std::string qualified_condition(std::string_view text, const std::vector<TableColumn>& columns,
                                std::string_view row) {
  return ConditionParser(text, columns, row).run();
}

std::string column_of(std::string_view row, const TableColumn& column) {
  return fmt::format("{}{}{}", row, row.empty() ? "" : ".", sql_identifier(column.name));
}

std::string qualified_operator(std::string_view schema, std::string_view symbol) {
  return fmt::format("OPERATOR({}.{})",
                     schema == "pg_catalog" ? std::string(schema) : sql_identifier(schema), symbol);
}

}  // namespace ql3::cli::presets
