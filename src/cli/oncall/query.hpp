// Running the statements of the on-call commands.
#pragma once

#include <vector>

#include "cli/oncall/wording.hpp"
#include "client/connection.hpp"

namespace ql3::cli::oncall {

inline constexpr Clock::Length statement_limit = std::chrono::seconds(10);
inline constexpr Clock::Length change_limit = std::chrono::seconds(30);

// One row of a result, by column number or name. NULL reads as empty text.
class Row {
 public:
  Row(Result result, int row) : result_(std::move(result)), row_(row) {}

  std::string operator[](int column) const { return std::string(result_.text(row_, column)); }
  bool has(int column) const { return !result_.is_null(row_, column); }
  bool flag(int column) const { return result_.boolean(row_, column); }
  std::int64_t number(int column) const { return result_.integer(row_, column); }
  Seconds age(int column) const { return has(column) ? Seconds(number(column)) : std::nullopt; }

  std::string text(const char* name) const { return (*this)[result_.column(name)]; }
  bool has(const char* name) const { return has(result_.column(name)); }
  bool flag(const char* name) const { return flag(result_.column(name)); }
  std::int64_t number(const char* name) const { return number(result_.column(name)); }
  Seconds age(const char* name) const { return age(result_.column(name)); }

 private:
  Result result_;
  int row_;
};

inline std::vector<Row> rows_of(const Result& result) {
  std::vector<Row> rows;
  rows.reserve(result.rows());
  for (int row = 0; row < result.rows(); ++row) rows.emplace_back(result, row);
  return rows;
}

inline std::vector<Row> fetch(Connection& connection, const std::string& statement,
                              const std::vector<Parameter>& parameters = {}) {
  return rows_of(connection.query(statement.c_str(), parameters, statement_limit));
}

// SQL for the whole seconds since a time; NULL if that is infinite.
inline std::string age_of(const std::string& time) {
  return "CASE WHEN pg_catalog.isfinite(" + time +
         ") THEN EXTRACT(epoch FROM pg_catalog.statement_timestamp() - " + time + ")::bigint END";
}

}  // namespace ql3::cli::oncall
