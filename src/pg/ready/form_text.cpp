#include "pg/ready/form_text.hpp"

extern "C" {
#include "parser/scansup.h"
#include "utils/fmgrprotos.h"
}

namespace ql3::pg {

form_text& form_text::add(const char* words) {
  bool needs_space = true;
  for (const char* at = words; at != nullptr && *at != '\0'; ++at) {
    if (scanner_isspace(*at)) {
      needs_space = true;
      continue;
    }
    if (std::exchange(needs_space, false) && text_.len > 0) appendStringInfoCharMacro(&text_, ' ');
    appendStringInfoCharMacro(&text_, *at);
  }
  return *this;
}

form_text& form_text::add(const char* label, const char* value) {
  return value == nullptr || *value == '\0' ? *this : add(label).add(value);
}

const char* text_from(PGFunction function, std::initializer_list<Datum> arguments) {
  constexpr int arguments_max = 3;
  Assert(arguments.size() <= arguments_max);
  LOCAL_FCINFO(given, arguments_max);
  InitFunctionCallInfoData(*given, nullptr, 0, InvalidOid, nullptr, nullptr);
  for (Datum const each : arguments) given->args[given->nargs++] = {.value = each, .isnull = false};
  Datum const result = function(given);
  return given->isnull ? nullptr : TextDatumGetCString(result);
}

const char* relation_text(Oid relation) {
  return DatumGetCString(DirectFunctionCall1(regclassout, ObjectIdGetDatum(relation)));
}

const char* expression_text(std::optional<Datum> stored, Oid relation) {
  return stored ? text_from(pg_get_expr, {*stored, ObjectIdGetDatum(relation)}) : nullptr;
}

const char* role_text(Oid role) {
  return NameStr(*DatumGetName(DirectFunctionCall1(pg_get_userbyid, ObjectIdGetDatum(role))));
}

const char* type_text(Oid type) { return format_type_extended(type, -1, FORMAT_TYPE_ALLOW_INVALID); }

const char* letter_text(char letter) { return pnstrdup(&letter, 1); }

catalog_array::catalog_array(std::optional<Datum> array, Oid type) {
  if (!array) return;
  int16 length = 0;
  bool by_value = false;
  char alignment = 0;
  get_typlenbyvalalign(type, &length, &by_value, &alignment);
  deconstruct_array(DatumGetArrayTypeP(*array), type, length, by_value, alignment, &values, nullptr, &count);
}

}  // namespace ql3::pg
