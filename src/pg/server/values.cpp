#include "pg/server/values.hpp"

#include <algorithm>

extern "C" {
#include "mb/pg_wchar.h"
#include "utils/fmgrprotos.h"
}

namespace ql3::pg {

Datum text_datum(std::string_view bytes) {
  return call([&] { return PointerGetDatum(cstring_to_text_with_len(bytes.data(), static_cast<int>(bytes.size()))); });
}

Datum bytea_datum(const unsigned char* bytes, std::size_t size) {
  return call([&] {
    bytea* value = static_cast<bytea*>(palloc(VARHDRSZ + size));
    SET_VARSIZE(value, VARHDRSZ + size);
    memcpy(VARDATA(value), bytes, size);
    return PointerGetDatum(value);
  });
}

std::string_view text_of(Datum value) {
  auto* const stored = reinterpret_cast<char*>(DatumGetPointer(value));
  // As it lies in a row or in memory; only what is compressed or out of line needs the server.
  if (VARATT_IS_4B_U(stored) || (VARATT_IS_1B(stored) && !VARATT_IS_1B_E(stored)))
    return {VARDATA_ANY(stored), static_cast<std::size_t>(VARSIZE_ANY_EXHDR(stored))};
  text* plain = call([&] { return DatumGetTextPP(value); });
  return {VARDATA_ANY(plain), static_cast<std::size_t>(VARSIZE_ANY_EXHDR(plain))};
}

Datum text_array(const std::string_view* texts, std::size_t count) {
  boost::container::static_vector<Datum, std::max(page_size_max, sources_max + 1)> elements;
  for (std::size_t at = 0; at < count; ++at) elements.push_back(text_datum(texts[at]));
  return call([&] {
    return PointerGetDatum(
        construct_array(elements.data(), static_cast<int>(elements.size()), TEXTOID, -1, false, TYPALIGN_INT));
  });
}

Datum time_array(const bounded<instant>& times) {
  bounded<Datum> elements;
  for (instant each : times) elements.push_back(time_datum(each));
  return call([&] {
    return PointerGetDatum(construct_array(elements.data(), static_cast<int>(elements.size()), TIMESTAMPTZOID,
                                           sizeof(TimestampTz), FLOAT8PASSBYVAL, TYPALIGN_DOUBLE));
  });
}

array_elements::array_elements(Datum array, Oid type) {
  call([&] {
    ArrayType* const copy = DatumGetArrayTypePCopy(array);
    require_type(ARR_ELEMTYPE(copy), type, "array element", 1);
    int16 length = 0;
    bool by_value = false;
    char alignment = 0;
    get_typlenbyvalalign(type, &length, &by_value, &alignment);
    deconstruct_array(copy, ARR_ELEMTYPE(copy), length, by_value, alignment, &values, &nulls, &count);
  });
}

bounded<instant> times_of(Datum array) {
  array_elements const read(array, TIMESTAMPTZOID);
  bounded<instant> times;
  for (int at = 0; at < read.count && at < page_size_max; ++at) {
    if (read.nulls[at]) refuse_null_column();
    times.push_back(DatumGetTimestampTz(read.values[at]));
  }
  return times;
}

const unsigned char* digest_in(Datum value) {
  std::string_view const bytes = text_of(value);
  if (bytes.size() != digest_size)
    throw error(sqlstate::internal_error, "a digest in a ql3 table has the wrong length");
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

uuid_value uuid_of(Datum value) {
  uuid_value read;
  std::memcpy(read.bytes, DatumGetUUIDP(value)->data, sizeof read.bytes);
  return read;
}

Datum uuid_datum(const uuid_value& value) {
  return call([&] {
    auto* copy = static_cast<pg_uuid_t*>(palloc(sizeof(pg_uuid_t)));
    memcpy(copy->data, value.bytes, sizeof value.bytes);
    return UUIDPGetDatum(copy);
  });
}

std::string_view uuid_text(const uuid_value& value) {
  Datum const datum = uuid_datum(value);
  return call([&] { return std::string_view(DatumGetCString(DirectFunctionCall1(uuid_out, datum))); });
}

interval_parts parts_of(Datum value) {
  const Interval* interval = DatumGetIntervalP(value);
  return {interval->time, interval->day, interval->month};
}

bool database_is_utf8() { return GetDatabaseEncoding() == PG_UTF8; }

std::string_view kept_note(std::string_view note, std::size_t limit) {
  if (note.size() <= limit) return note;
  if (database_is_utf8()) return cut_text(note, limit);
  // Other multibyte encodings: the server's own clip.
  int const kept =
      call([&] { return pg_mbcliplen(note.data(), static_cast<int>(note.size()), static_cast<int>(limit)); });
  return note.substr(0, static_cast<std::size_t>(kept));
}

std::uint64_t random_bits() {
  std::uint64_t bits = 0;
  if (!pg_strong_random(&bits, sizeof bits)) throw error(sqlstate::internal_error, "could not generate random bits");
  return bits;
}

}  // namespace ql3::pg
