#include "cli/presets/table/sql_text.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::presets {

namespace {

bool is_sql_digit(char character) { return character >= '0' && character <= '9'; }

bool starts_sql_word(char character) {
  const auto byte = static_cast<unsigned char>(character);
  return byte >= 0x80 || std::isalpha(byte) != 0 || character == '_';
}

bool continues_sql_word(char character) {
  return starts_sql_word(character) || is_sql_digit(character) || character == '$';
}

class SqlScanner {
 public:
  SqlScanner(std::string_view option, std::string_view text) : option_(option), rest_(text) {}

  std::vector<SqlToken> run() {
    std::vector<SqlToken> tokens;
    int depth = 0;
    for (bool skipped = skip_space(); !rest_.empty(); skipped = skip_space()) {
      SqlToken token = next();
      token.follows_space = skipped;
      if (token.is(";")) {
        skip_space();
        if (rest_.empty()) break;
        throw OptionError(option_, "it contains a semicolon; only one statement is possible");
      }
      if ((token.is(")") || token.is("]")) && --depth < 0) break;
      token.depth = depth;
      if (token.is("(") || token.is("[")) ++depth;
      tokens.push_back(std::move(token));
    }
    if (depth != 0) throw OptionError(option_, "its parentheses are not balanced");
    return tokens;
  }

 private:
  std::string take(std::size_t length) {
    std::string taken(rest_.substr(0, length));
    rest_.remove_prefix(taken.size());
    return taken;
  }

  template <typename Predicate>
  std::string take_while(Predicate accepts) {
    return take(static_cast<std::size_t>(std::ranges::find_if_not(rest_, accepts) - rest_.begin()));
  }

  void skip_block_comment() {
    int open = 0;
    while (!rest_.empty()) {
      const bool opens = rest_.starts_with("/*");
      const bool closes = rest_.starts_with("*/");
      take(opens || closes ? 2 : 1);
      if (opens) ++open;
      if (closes && --open == 0) return;
    }
    throw OptionError(option_, "a comment is not closed");
  }

  bool skip_space() {
    const std::size_t before = rest_.size();
    for (;;) {
      take_while([](unsigned char each) { return std::isspace(each) != 0; });
      if (rest_.starts_with("--")) {
        take(rest_.find('\n'));
      } else if (rest_.starts_with("/*")) {
        skip_block_comment();
      } else {
        return rest_.size() != before;
      }
    }
  }

  // With `escapes`, a backslash and the next character are kept as they are.
  std::string take_quoted(bool escapes) {
    const std::string quote = take(1);
    std::string value;
    while (!rest_.empty()) {
      const std::string character = take(1);
      if (character == quote && !rest_.starts_with(quote)) return value;
      if (character == quote) take(1);
      value += character;
      if (escapes && character == "\\") value += take(1);
    }
    throw OptionError(option_, fmt::format("a quote ({}) is not closed", quote));
  }

  SqlToken escape_string() {
    take(1);
    const std::string value = take_quoted(true);
    std::string sql = "E'";
    for (std::size_t at = 0; at < value.size(); ++at) {
      const bool is_escaped = value[at] == '\\';
      if (is_escaped) ++at;
      if (value[at] == '$' || value[at] == '\'') {
        sql += value[at] == '$' ? "\\x24" : "''";
      } else {
        sql += fmt::format("{}{}", is_escaped ? "\\" : "", value[at]);
      }
    }
    return {TokenType::string, value, sql + "'"};
  }

  SqlToken dollar_string() {
    std::string tag = take(1);
    tag += take_while([](char each) { return each != '$' && continues_sql_word(each); });
    if (!rest_.starts_with('$')) {
      throw OptionError(option_, fmt::format("\"{}\" has no meaning here", tag));
    }
    tag += take(1);
    const std::size_t end = rest_.find(tag);
    if (end == std::string_view::npos) {
      throw OptionError(option_, fmt::format("a quote ({}) is not closed", tag));
    }
    const std::string value = take(end);
    take(tag.size());
    return {TokenType::string, value, " " + sql_literal(value)};
  }

  SqlToken word() {
    const std::string written = take_while(continues_sql_word);
    std::string value = written;
    for (char& each : value) {
      if (each >= 'A' && each <= 'Z') each = static_cast<char>(each - 'A' + 'a');
    }
    const bool has_dollar = value.contains('$');
    return {TokenType::word, value, has_dollar ? sql_identifier(value) : written};
  }

  SqlToken symbol() {
    for (const std::string_view known : {"->>", "#>>", "->", "#>", "<=", ">=", "<>", "!=", "::"}) {
      if (rest_.starts_with(known))
        return {TokenType::symbol, take(known.size()), {known.begin(), known.end()}};
    }
    const std::string character = take(1);
    return {TokenType::symbol, character, character};
  }

  SqlToken next() {
    const char first = rest_.front();
    if (first == '\'') {
      const std::string value = take_quoted(false);
      const std::string sql = sql_literal(value);
      // The prefix E must not become part of a preceding keyword.
      return {TokenType::string, value, sql.starts_with('E') ? " " + sql : sql};
    }
    if (first == '"') {
      const std::string value = take_quoted(false);
      return {TokenType::quoted_name, value, sql_identifier(value)};
    }
    if (first == '$') return dollar_string();
    if (rest_.starts_with("E'") || rest_.starts_with("e'")) return escape_string();
    if (starts_sql_word(first)) return word();
    if (!is_sql_digit(first)) return symbol();
    const std::string digits =
        take_while([](char each) { return is_sql_digit(each) || each == '.'; });
    return {TokenType::number, digits, digits};
  }

  std::string_view option_;
  std::string_view rest_;
};

}  // namespace

OptionError::OptionError(std::string_view option, std::string_view cause)
    : std::invalid_argument(fmt::format("{}: {}", option, cause)) {}

std::vector<SqlToken> split_sql(std::string_view option, std::string_view text) {
  return SqlScanner(option, text).run();
}

std::string join_sql(const std::vector<SqlToken>& tokens) {
  std::string sql;
  for (const SqlToken& token : tokens) {
    if (token.follows_space && !sql.empty()) sql += ' ';
    sql += token.sql;
  }
  return sql;
}

std::vector<std::string> assigned_columns(const std::vector<SqlToken>& tokens) {
  std::vector<std::string> columns;
  bool is_target = true;
  for (const SqlToken& token : tokens) {
    if (token.depth == 0 && (token.is("=") || token.is("[") || token.is("."))) is_target = false;
    if (token.depth == 0 && token.is(",")) is_target = true;
    if (is_target && token.is_name()) columns.push_back(token.value);
  }
  return columns;
}

}  // namespace ql3::cli::presets
