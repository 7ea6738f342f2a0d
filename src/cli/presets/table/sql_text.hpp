// Splits the SQL of an option into tokens, so that it can be examined and embedded in a template.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace ql3::cli::presets {

// A fault in the value of an option. The message begins with the option's name.
class OptionError : public std::invalid_argument {
 public:
  OptionError(std::string_view option, std::string_view cause);
};

enum class TokenType : std::uint8_t { word, quoted_name, string, number, symbol };

struct SqlToken {
  TokenType type = TokenType::symbol;
  std::string value;  // a word in lower case, or a name or string without its quotes
  std::string sql;    // has no dollar sign, so that it is safe in a dollar-quoted body
  int depth = 0;      // of the parentheses around it
  bool follows_space = false;

  bool is_name() const { return type == TokenType::word || type == TokenType::quoted_name; }
  bool is(std::string_view keyword_or_symbol) const {
    return (type == TokenType::word || type == TokenType::symbol) && value == keyword_or_symbol;
  }
};

// Drops comments and a final semicolon. Throws OptionError for text that could end the statement
// around it: an open quote, unbalanced parentheses or a second statement.
std::vector<SqlToken> split_sql(std::string_view option, std::string_view text);

std::string join_sql(const std::vector<SqlToken>& tokens);

// The columns that a SET list assigns.
std::vector<std::string> assigned_columns(const std::vector<SqlToken>& tokens);

}  // namespace ql3::cli::presets
