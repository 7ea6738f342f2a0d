// Values of the server as C++ has them, and back: texts, numbers, times, uuids, arrays.
#pragma once

#include "pg/server/memory.hpp"
#include "pg/server/types.hpp"

namespace ql3::pg {

template <class T>
using bounded = boost::container::static_vector<T, page_size_max>;
// Every source that can be attached, and the built-in kind.
using kind_list = boost::container::static_vector<std::string_view, sources_max + 1>;

Datum text_datum(std::string_view bytes);
Datum bytea_datum(const unsigned char* bytes, std::size_t size);
std::string_view text_of(Datum value);
// The bytes of a bytea that holds a digest; XX000 for any other length.
const unsigned char* digest_in(Datum value);
// Where a Datum does not hold 64 bits it points to a copy, which is made in the current memory context.
inline Datum number_datum(std::int64_t value) {
  if constexpr (SIZEOF_DATUM >= 8) return Int64GetDatum(value);
  else return call([&] { return Int64GetDatum(value); });
}
inline Datum time_datum(instant value) { return number_datum(value); }

// Fixed on every major, but the headers of 13 have no names for all of them.
inline constexpr Oid int8_array = 1016;
inline constexpr Oid timestamptz_array = 1185;
inline constexpr Oid interval_array = 1187;
inline constexpr Oid jsonb_array = 3807;

Datum text_array(const std::string_view* texts, std::size_t count);
template <class List>
Datum text_array(const List& texts) {
  return text_array(texts.data(), texts.size());
}
Datum time_array(const bounded<instant>& times);

// The elements of an array of any shape, copied into the current memory context. 42804 unless they have this type.
struct array_elements {
  array_elements(Datum array, Oid type);
  Datum* values = nullptr;
  bool* nulls = nullptr;
  int count = 0;
};
// As many elements as the result holds; XX000 if one is NULL.
template <class List = bounded<std::string_view>>
List texts_of(Datum array) {
  array_elements const read(array, TEXTOID);
  List texts;
  for (int at = 0; at < read.count && texts.size() < texts.capacity(); ++at) {
    if (read.nulls[at]) refuse_null_column();
    texts.push_back(text_of(read.values[at]));
  }
  return texts;
}
bounded<instant> times_of(Datum array);

// A uuid as a value.
struct uuid_value {
  unsigned char bytes[16];
  friend bool operator==(const uuid_value& a, const uuid_value& b) noexcept {
    return std::memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
  }
};
uuid_value uuid_of(Datum value);
Datum uuid_datum(const uuid_value& value);
std::string_view uuid_text(const uuid_value& value);

interval_parts parts_of(Datum interval);

// The text a note, detail or reason is kept as: cut at a character boundary.
std::string_view kept_note(std::string_view note, std::size_t limit = note_max);
bool database_is_utf8();

// The server's wall clock now, in microseconds. Read it after the lock it decides about is held.
inline instant clock_now() { return GetCurrentTimestamp(); }
// The observation: start of the calling statement.
inline instant statement_time() { return GetCurrentStatementStartTimestamp(); }

std::uint64_t random_bits();

// The protocol of the rows that this library writes; a row of a later one is refused.
inline constexpr int protocol_known = 1;

}  // namespace ql3::pg
