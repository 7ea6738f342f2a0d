#include "pg/source/search_path.hpp"

namespace ql3::pg {

namespace {

// The function's own search_path, or nullptr. REQUIRES: inside a leaf.
const char* search_path_of(Oid function) {
  constexpr std::string_view prefix = "search_path=";
  HeapTuple const tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
  if (!HeapTupleIsValid(tuple)) return nullptr;
  bool is_null = false;
  Datum const stored = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_proconfig, &is_null);
  Datum* settings = nullptr;
  int count = 0;
  if (!is_null)
    deconstruct_array(DatumGetArrayTypeP(stored), TEXTOID, -1, false, TYPALIGN_INT, &settings, nullptr, &count);
  const char* path = nullptr;
  for (int at = 0; at < count; ++at) {
    const char* const setting = TextDatumGetCString(settings[at]);
    if (std::string_view(setting).starts_with(prefix)) path = setting + prefix.size();
  }
  ReleaseSysCache(tuple);
  return path;
}

}  // namespace

void explain_unknown_name(ErrorData* raised, Oid function) {
  int const code = raised->sqlerrcode;
  if (code != ERRCODE_UNDEFINED_TABLE && code != ERRCODE_UNDEFINED_FUNCTION && code != ERRCODE_UNDEFINED_OBJECT) return;
  call([&] {
    const char* const own = search_path_of(function);
    MemoryContext const before = MemoryContextSwitchTo(error_home::present());
    raised->message = psprintf("%s (the transition and its triggers have search_path = %s%s)", raised->message,
                               own != nullptr ? own : namespace_search_path,
                               own != nullptr ? "" : "; to set another, see docs/5-extend/sources.md");
    MemoryContextSwitchTo(before);
  });
}

}  // namespace ql3::pg
