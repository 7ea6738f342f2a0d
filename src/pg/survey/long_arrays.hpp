// Array arguments that hold a whole fleet of workers, and are passed on to a statement as they are.
#pragma once

#include "pg/server/arguments.hpp"
#include "pg/source/survey.hpp"

namespace ql3::pg {

struct long_array {
  Datum value;
  int length;
};

// 22023 for more than survey_batch_max elements.
inline long_array read_long_array(const arguments& given, int position, const char* name) {
  Datum const value = given.datum(position, name);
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
inline Datum read_parallel_array(const arguments& given, int position, const char* name, const long_array& first) {
  long_array const array = read_long_array(given, position, name);
  if (array.length != first.length)
    throw error(
        sqlstate::invalid_parameter,
        (message_text<160>() << name << " has " << array.length << " elements, but " << first.length << " are expected")
            .view());
  return array.value;
}

}  // namespace ql3::pg
