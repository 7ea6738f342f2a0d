// Array arguments that hold a whole fleet of workers, and are passed on to a statement as they are.
#pragma once

#include "pg/server/arguments.hpp"
#include "pg/source/survey.hpp"

namespace ql3::pg {

struct long_array {
  Datum value;
  int length;
};

// `type` is the array's. 22023 for more than survey_batch_max elements.
inline long_array read_long_array(const arguments& given, int position, const char* name, Oid type = TEXTARRAYOID) {
  Datum const value = given.datum(position, name, type);
  int const length = call([&] {
    ArrayType* const array = DatumGetArrayTypeP(value);
    return ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array));
  });
  if (length > survey_batch_max)
    throw error(
        sqlstate::invalid_parameter,
        (message_text<160>() << name << " has " << length << " elements; the limit is " << survey_batch_max).view());
  return {value, length};
}

// An array with one element for each element of `first`.
inline Datum read_parallel_array(const arguments& given, int position, const char* name, const long_array& first,
                                 Oid type = TEXTARRAYOID) {
  long_array const array = read_long_array(given, position, name, type);
  if (array.length != first.length)
    throw error(
        sqlstate::invalid_parameter,
        (message_text<160>() << name << " has " << array.length << " elements, but " << first.length << " are expected")
            .view());
  return array.value;
}

// Calls `check` for each element of a text[]. 22004 for a NULL element.
template <class Check>
void check_each_text(Datum array, const char* name, Check check) {
  array_elements const read(array, TEXTOID);
  for (int at = 0; at < read.count; ++at) {
    if (read.nulls[at])
      throw error(sqlstate::null_argument, (message_text<160>() << name << " must not contain nulls").view());
    check(text_of(read.values[at]));
  }
}

inline void check_text_sizes(Datum array, const char* name, std::size_t bytes_max) {
  check_each_text(array, name, [&](std::string_view text) {
    if (text.size() > bytes_max)
      throw error(
          sqlstate::invalid_parameter,
          (message_text<160>() << "an element of " << name << " is longer than " << bytes_max << " bytes").view());
  });
}

}  // namespace ql3::pg
