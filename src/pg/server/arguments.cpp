#include "pg/server/arguments.hpp"

namespace ql3::pg {

namespace {

struct elements {
  Datum* values;
  bool* nulls;
  int count;
};

elements open_array(Datum value, const char* name, Oid type, int width, bool by_value, char alignment) {
  struct shape {
    ArrayType* array;
    int dimensions;
    int count;
  };
  shape found = call([&] {
    ArrayType* array = DatumGetArrayTypeP(value);
    return shape{array, ARR_NDIM(array), ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array))};
  });
  if (found.dimensions > 1)
    throw error(sqlstate::invalid_parameter,
                (message_text<160>() << name << " has " << found.dimensions << " dimensions, not one").view());
  check_array_length(found.count, name);
  return call([&] {
    elements read{};
    deconstruct_array(found.array, type, width, by_value, alignment, &read.values, &read.nulls, &read.count);
    return read;
  });
}

[[noreturn]] void refuse_null_element(const char* name, int at) {
  throw error(sqlstate::null_argument,
              (message_text<160>() << "element " << at + 1 << " of " << name << " must not be null").view());
}

bounded<std::int64_t> int64_elements(Datum array, const char* name, Oid type) {
  bounded<std::int64_t> result;
  const elements read = open_array(array, name, type, sizeof(int64), FLOAT8PASSBYVAL, TYPALIGN_DOUBLE);
  for (int at = 0; at < read.count; ++at) {
    if (read.nulls[at]) refuse_null_element(name, at);
    result.push_back(DatumGetInt64(read.values[at]));
  }
  return result;
}

}  // namespace

Datum arguments::datum(int position, const char* name) const {
  if (is_null(position)) refuse_null(name);
  return fcinfo_->args[position].value;
}

std::string_view arguments::text(int position, const char* name) const { return text_of(datum(position, name)); }

std::optional<std::string_view> arguments::maybe_text(int position) const {
  if (is_null(position)) return std::nullopt;
  return text_of(fcinfo_->args[position].value);
}

std::int32_t arguments::number32(int position, const char* name) const { return DatumGetInt32(datum(position, name)); }
std::int64_t arguments::number(int position, const char* name) const { return DatumGetInt64(datum(position, name)); }
bool arguments::boolean(int position, const char* name) const { return DatumGetBool(datum(position, name)); }
interval_parts arguments::length(int position, const char* name) const { return parts_of(datum(position, name)); }

std::string_view arguments::kind(int position) const {
  std::string_view value = text(position, "kind");
  check_kind(value);
  return value;
}

std::string_view arguments::id(int position) const {
  std::string_view value = text(position, "id");
  check_id(value);
  return value;
}

std::string_view arguments::owner(int position) const {
  std::string_view value = text(position, "owner");
  check_owner(value);
  return value;
}

std::string_view arguments::reason(int position) const {
  std::string_view value = text(position, "reason");
  check_reason(value);
  return kept_note(value);
}

bounded<std::string_view> arguments::texts(int position, const char* name) const {
  bounded<std::string_view> result;
  const elements read = open_array(datum(position, name), name, TEXTOID, -1, false, TYPALIGN_INT);
  for (int at = 0; at < read.count; ++at) {
    if (read.nulls[at]) refuse_null_element(name, at);
    result.push_back(text_of(read.values[at]));
  }
  return result;
}

bounded<std::optional<std::string_view>> arguments::maybe_texts(int position, const char* name) const {
  bounded<std::optional<std::string_view>> result;
  const elements read = open_array(datum(position, name), name, TEXTOID, -1, false, TYPALIGN_INT);
  for (int at = 0; at < read.count; ++at) {
    if (read.nulls[at]) result.push_back(std::nullopt);
    else result.push_back(text_of(read.values[at]));
  }
  return result;
}

bounded<std::optional<Datum>> arguments::maybe_documents(int position, const char* name) const {
  bounded<std::optional<Datum>> result;
  const elements read = open_array(datum(position, name), name, JSONBOID, -1, false, TYPALIGN_INT);
  for (int at = 0; at < read.count; ++at) {
    if (read.nulls[at]) result.push_back(std::nullopt);
    else result.push_back(read.values[at]);
  }
  return result;
}

bounded<std::int64_t> arguments::numbers(int position, const char* name) const {
  return int64_elements(datum(position, name), name, INT8OID);
}

bounded<instant> arguments::times(int position, const char* name) const {
  return int64_elements(datum(position, name), name, TIMESTAMPTZOID);
}

bounded<std::int32_t> arguments::numbers32(int position, const char* name) const {
  bounded<std::int32_t> result;
  const elements read = open_array(datum(position, name), name, INT4OID, sizeof(int32), true, TYPALIGN_INT);
  for (int at = 0; at < read.count; ++at) {
    if (read.nulls[at]) refuse_null_element(name, at);
    result.push_back(DatumGetInt32(read.values[at]));
  }
  return result;
}

bounded<std::optional<interval_parts>> arguments::maybe_lengths(int position, const char* name) const {
  bounded<std::optional<interval_parts>> result;
  const elements read = open_array(datum(position, name), name, INTERVALOID, sizeof(Interval), false, TYPALIGN_DOUBLE);
  for (int at = 0; at < read.count; ++at) {
    if (read.nulls[at]) result.push_back(std::nullopt);
    else result.push_back(parts_of(read.values[at]));
  }
  return result;
}

token read_token(const arguments& given, int position, const char* name) {
  token read;
  std::memcpy(read.bytes, DatumGetUUIDP(given.datum(position, name))->data, token_size);
  check_token(read.bytes, name);
  digest_of(read.bytes, token_size, read.digest);
  return read;
}

}  // namespace ql3::pg
