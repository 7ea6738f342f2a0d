#include "pg/table/key_range.hpp"

#include <algorithm>
#include <numeric>

#include "pg/server/compat.hpp"

extern "C" {
#include "access/itup.h"
#include "access/relscan.h"
}

namespace ql3::pg {

namespace {

using key_batch = bounded<own_table::row_name>;

// A range scan examines a whole index page, which is not worth it for fewer keys.
constexpr std::size_t range_keys_min = 8;
// The scan may read this many entries, and so many more for each key that it has passed.
constexpr std::size_t range_entries_initial = 8;
constexpr std::size_t range_entries_per_key = 4;

// Positions in index order, which is bytewise. Empty if the batch is small, has several kinds or repeats a key.
bounded<std::size_t> range_scan_order(const key_batch& names) {
  if (names.size() < range_keys_min) return {};
  for (const own_table::row_name& name : names)
    if (name.kind != names[0].kind) return {};
  bounded<std::size_t> order(names.size());
  std::iota(order.begin(), order.end(), 0);
  auto const is_out_of_order = [&](std::size_t a, std::size_t b) { return names[a].id >= names[b].id; };
  if (std::adjacent_find(order.begin(), order.end(), is_out_of_order) == order.end()) return order;
  std::sort(order.begin(), order.end(), [&](std::size_t a, std::size_t b) { return names[a].id < names[b].id; });
  if (std::adjacent_find(order.begin(), order.end(), is_out_of_order) != order.end()) return {};
  return order;
}

// REQUIRES: inside a leaf.
std::string_view id_of_index_entry(IndexScanDesc scan) {
  Datum values[INDEX_MAX_KEYS];
  bool nulls[INDEX_MAX_KEYS];
  index_deform_tuple(scan->xs_itup, scan->xs_itupdesc, values, nulls);
  text* const id = DatumGetTextPP(values[1]);
  return {VARDATA_ANY(id), static_cast<std::size_t>(VARSIZE_ANY_EXHDR(id))};
}

// Calls `on_entry(position, scan)`, inside a leaf, for each index entry of one of the keys. Returns for each key
// whether all of its entries were visited.
template <class OnEntry>
bounded<bool> scan_key_range(own_table& table, Snapshot snapshot, const key_batch& names, OnEntry on_entry) {
  bounded<bool> covered(names.size(), false);
  bounded<std::size_t> const order = range_scan_order(names);
  if (order.empty()) return covered;
  Datum const kind = text_datum(names[0].kind);
  Datum const first = text_datum(names[order.front()].id);
  Datum const last = text_datum(names[order.back()].id);

  std::size_t const passed = call([&] {
    ScanKeyData keys[3];
    ScanKeyEntryInitialize(&keys[0], 0, 1, BTEqualStrategyNumber, TEXTOID, C_COLLATION_OID, F_TEXTEQ, kind);
    ScanKeyEntryInitialize(&keys[1], 0, 2, BTGreaterEqualStrategyNumber, TEXTOID, C_COLLATION_OID, F_TEXT_GE, first);
    ScanKeyEntryInitialize(&keys[2], 0, 2, BTLessEqualStrategyNumber, TEXTOID, C_COLLATION_OID, F_TEXT_LE, last);
    IndexScanDesc const scan = compat::index_begin(table.relation(), table.key_index(), snapshot, 3);
    scan->xs_want_itup = true;
    require_column_type(RelationGetDescr(table.key_index()), 2, TEXTOID);
    index_rescan(scan, keys, 3, nullptr, 0);
    std::size_t next = 0;
    for (std::size_t read = 0; read < range_entries_initial + range_entries_per_key * next; ++read) {
      if (index_getnext_tid(scan, ForwardScanDirection) == nullptr) {
        next = order.size();
        break;
      }
      std::string_view const id = id_of_index_entry(scan);
      while (next + 1 < order.size() && names[order[next]].id < id) ++next;
      if (names[order[next]].id == id) on_entry(order[next], scan);
    }
    ExecClearTuple(table.slot());
    index_endscan(scan);
    return next;
  });
  for (std::size_t at = 0; at < passed; ++at) covered[order[at]] = true;
  return covered;
}

}  // namespace

bounded<bool> absent_keys(own_table& table, const key_batch& names) {
  bounded<bool> has_entry(names.size(), false);
  bounded<bool> absent =
      scan_key_range(table, SnapshotAny, names, [&](std::size_t at, IndexScanDesc) { has_entry[at] = true; });
  for (std::size_t at = 0; at < names.size(); ++at) absent[at] = absent[at] && !has_entry[at];
  return absent;
}

void find_batch(own_table& table, Snapshot snapshot, const key_batch& names, HeapTuple* rows) {
  std::fill_n(rows, names.size(), nullptr);
  bounded<bool> const covered = scan_key_range(table, snapshot, names, [&](std::size_t at, IndexScanDesc scan) {
    if (rows[at] != nullptr || !index_fetch_heap(scan, table.slot())) return;
    rows[at] = ExecCopySlotHeapTuple(table.slot());
    rows[at]->t_self = table.slot()->tts_tid;
  });

  key_batch remaining;
  for (std::size_t at = 0; at < names.size(); ++at)
    if (!covered[at]) remaining.push_back(names[at]);
  if (remaining.empty()) return;
  HeapTuple found[page_size_max];
  table.find_all(snapshot, remaining.data(), static_cast<int>(remaining.size()), found);
  for (std::size_t at = 0, next = 0; at < names.size(); ++at)
    if (!covered[at]) rows[at] = found[next++];
}

}  // namespace ql3::pg
