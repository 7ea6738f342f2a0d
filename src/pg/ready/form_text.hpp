// The words of an object's normal form.
//
// REQUIRES: everything here runs inside a leaf.
#pragma once

#include "pg/server/server.hpp"

namespace ql3::pg {

class form_text {
 public:
  form_text() { initStringInfo(&text_); }

  // Each adds nothing if its last argument is nullptr, empty or false.
  form_text& add(const char* words);
  form_text& add(const char* label, const char* value);
  form_text& flag(const char* words, bool is_set) { return is_set ? add(words) : *this; }

  // Every run of white space is one space.
  const char* text() const { return text_.data; }

 private:
  StringInfoData text_;
};

// The result of a built-in function that returns text. nullptr for NULL, which the functions that print a definition
// return for an object that was dropped meanwhile.
const char* text_from(PGFunction function, std::initializer_list<Datum> arguments);

const char* relation_text(Oid relation);
const char* expression_text(std::optional<Datum> stored, Oid relation);
const char* role_text(Oid role);
const char* type_text(Oid type);
const char* letter_text(char letter);

// The elements of an array without NULLs. Empty if it is absent.
struct catalog_array {
  catalog_array(std::optional<Datum> array, Oid type);
  Datum* values = nullptr;
  int count = 0;
};

}  // namespace ql3::pg
