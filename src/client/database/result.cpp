// The values that go to and come from a Connection.
#include <charconv>

#include <libpq-fe.h>

#include "client/connection.hpp"
#include "client/database/values.hpp"

namespace ql3 {

namespace {

const PGresult* rows_of(const std::shared_ptr<void>& rows) {
  return static_cast<const PGresult*>(rows.get());
}

void add_element(std::string& array, std::string_view element) {
  if (array.size() > 1) array += ',';
  array += '"';
  for (const char c : element) {
    if (c == '"' || c == '\\') array += '\\';
    array += c;
  }
  array += '"';
}

}  // namespace

std::string array_parameter(std::span<const std::string> elements) {
  std::string text = "{";
  for (const std::string& element : elements) add_element(text, element);
  return text += '}';
}

std::string array_parameter(std::span<const Parameter> elements) {
  std::string text = "{";
  for (const Parameter& element : elements) {
    if (element) {
      add_element(text, *element);
    } else {
      text += text.size() > 1 ? ",NULL" : "NULL";
    }
  }
  return text += '}';
}

int Result::rows() const noexcept { return PQntuples(rows_of(rows_)); }

int Result::column(const char* name) const {
  const int position = PQfnumber(rows_of(rows_), name);
  if (position < 0)
    throw StoreError(StoreCode::malformed, std::string("the result has no column ") + name);
  return position;
}

bool Result::is_null(int row, int column) const noexcept {
  return PQgetisnull(rows_of(rows_), row, column) != 0;
}

std::string_view Result::text(int row, int column) const noexcept {
  return {PQgetvalue(rows_of(rows_), row, column),
          static_cast<std::size_t>(PQgetlength(rows_of(rows_), row, column))};
}

Parameter Result::optional_text(int row, int column) const {
  if (is_null(row, column)) return std::nullopt;
  return std::string(text(row, column));
}

std::int64_t Result::integer(int row, int column) const {
  const std::string_view digits = text(row, column);
  std::int64_t value = 0;
  const auto [end, fault] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (fault != std::errc() || end != digits.data() + digits.size() || digits.empty()) {
    malformed("the response lacks a number");
  }
  return value;
}

bool Result::boolean(int row, int column) const {
  const std::string_view value = text(row, column);
  if (value != "t" && value != "f") malformed("the response lacks a boolean");
  return value == "t";
}

}  // namespace ql3
