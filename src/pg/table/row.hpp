// Rows whose columns are read often. A layout lists the columns' types. The compiler checks every read against the
// layout, and the layout is checked against the table when it is opened, or once for a query's result. So no row pays
// for a check. Columns count from 1; views lie in the row.
#pragma once

#include <algorithm>

#include "pg/server/statement.hpp"
#include "pg/table/table.hpp"

namespace ql3::pg {

// The number of a column that has this type in the layout. Any other number does not compile.
template <const auto& Layout, Oid Type>
struct column_in {
  consteval column_in(int column) : number(column) {            // NOLINT(google-explicit-constructor)
    if (Layout[column - 1].type != Type) refuse_null_column();  // not a constant expression
  }
  int number;
};

// The columns of a tuple, taken apart once.
class tuple_values {
 public:
  tuple_values(HeapTuple row, TupleDesc descriptor) {
    call([&] {
      if (descriptor->natts <= changes::capacity) return heap_deform_tuple(row, descriptor, values_, nulls_);
      row_values const all(descriptor);
      heap_deform_tuple(row, descriptor, all.values, all.nulls);
      memcpy(values_, all.values, sizeof values_);
      memcpy(nulls_, all.nulls, sizeof nulls_);
    });
  }
  tuple_values(HeapTuple row, const own_table& of) : tuple_values(row, of.relation()->rd_att) {}
  bool has(int column) const noexcept { return !nulls_[column - 1]; }

 protected:
  Datum unchecked(int column) const noexcept { return values_[column - 1]; }

 private:
  Datum values_[changes::capacity];
  bool nulls_[changes::capacity];
};

// The columns of a slot, taken apart as far as they are read. REQUIRES: inside a leaf.
class slot_values {
 public:
  explicit slot_values(TupleTableSlot* slot) noexcept : slot_(slot) {}
  bool has(int column) const { return !slot_attisnull(slot_, column); }

 protected:
  Datum unchecked(int column) const {
    bool null = false;
    return slot_getattr(slot_, column, &null);
  }

 private:
  TupleTableSlot* slot_;
};

// REQUIRES: the row comes from a table that was opened with this layout, or from typed_rows.
template <const auto& Layout, class Values>
class typed_columns : public Values {
 public:
  template <Oid Type>
  using column = column_in<Layout, Type>;
  using Values::has;
  using Values::Values;

  std::string_view text(column<TEXTOID> at) const { return text_of(pointer(at.number)); }
  std::optional<std::string_view> maybe_text(column<TEXTOID> at) const {
    return has(at.number) ? std::optional(text(at)) : std::nullopt;
  }
  instant time(column<TIMESTAMPTZOID> at) const { return DatumGetTimestampTz(this->unchecked(at.number)); }
  std::optional<instant> maybe_time(column<TIMESTAMPTZOID> at) const {
    return has(at.number) ? std::optional(time(at)) : std::nullopt;
  }
  std::int64_t number(column<INT8OID> at) const { return DatumGetInt64(this->unchecked(at.number)); }
  std::int32_t number32(column<INT4OID> at) const { return DatumGetInt32(this->unchecked(at.number)); }
  std::int16_t number16(column<INT2OID> at) const { return DatumGetInt16(this->unchecked(at.number)); }
  bool boolean(column<BOOLOID> at) const { return DatumGetBool(this->unchecked(at.number)); }
  Oid oid(column<OIDOID> at) const { return DatumGetObjectId(this->unchecked(at.number)); }
  uuid_value uuid(column<UUIDOID> at) const { return uuid_of(pointer(at.number)); }
  Datum document(column<JSONBOID> at) const { return pointer(at.number); }
  const unsigned char* maybe_digest(column<BYTEAOID> at) const {
    return has(at.number) ? digest_in(pointer(at.number)) : nullptr;
  }

 private:
  Datum pointer(int at) const {
    if (!has(at)) refuse_null_column();
    return this->unchecked(at);
  }
};

template <const auto& Layout>
using row_columns = typed_columns<Layout, tuple_values>;
template <const auto& Layout>
using slot_columns = typed_columns<Layout, slot_values>;

// A query's result, checked against the layout. Only the first `required` columns must exist.
template <const auto& Layout>
class typed_rows {
 public:
  static constexpr int width = static_cast<int>(std::size(Layout));
  explicit typed_rows(const rows& found, int required = width) : found_(found) {
    TupleDesc const descriptor = found.descriptor();
    call([&] {
      for (int at = 0; at < std::clamp(descriptor->natts, required, width); ++at)
        require_column_type(descriptor, at + 1, Layout[at].type);
    });
  }
  row_columns<Layout> operator[](int at) const { return {found_.tuple(at), found_.descriptor()}; }

 private:
  const rows& found_;
};

}  // namespace ql3::pg
