#include "pg/session/granted_kinds.hpp"

#include <algorithm>

#include "pg/server/compat.hpp"
#include "pg/server/extension.hpp"
#include "pg/server/memory.hpp"
#include "pg/server/statement.hpp"
#include "pg/session/installation.hpp"
#include "pg/table/table.hpp"
#include "pg/server/arguments.hpp"

namespace ql3::pg {

namespace {

enum grant_column : int { grant_profile = 2, grant_kinds = 3, grant_role = 5 };
constexpr column_type grant_layout[] = {{"role_name", TEXTOID},
                                        {"profile", TEXTOID},
                                        {"kinds", TEXTARRAYOID},
                                        {"granted_at", TIMESTAMPTZOID},
                                        {"role", OIDOID}};
constexpr own_table::description grants{"granted_profiles", "granted_profiles_pkey", grant_layout,
                                        static_cast<int>(std::size(grant_layout)), 3};

struct named_profile {
  const char* word;
  profile_bit bit;
};
constexpr named_profile known_profiles[] = {
    {"observer", observer}, {"runtime", runtime}, {"operator", operators}, {"backup", backup}};

// 0 for a word that is none.
unsigned bit_of(std::string_view word) noexcept {
  for (const named_profile& each : known_profiles)
    if (word == each.word) return each.bit;
  return 0;
}

// The words of a refusal: the role, the same as first argument of ql3_grant, and the least of the profiles that would
// do.
struct refused {
  const char* role;
  const char* argument;
  const char* profile;
};

refused who_lacks(unsigned profiles) {
  const named_profile& least = *std::find_if(std::begin(known_profiles), std::end(known_profiles),
                                             [&](const named_profile& each) { return (each.bit & profiles) != 0; });
  return call([&] {
    char* const role = GetUserNameFromId(GetUserId(), false);
    return refused{role, quote_literal_cstr(quote_identifier(role)), least.word};
  });
}

}  // namespace

unsigned profile_of(std::string_view word) {
  if (unsigned const bit = bit_of(word); bit != 0) return bit;
  throw error(sqlstate::invalid_parameter, (message_text<256>() << "unknown profile " << quoted{word}).view(),
              "The profiles are runtime, observer, operator and backup.");
}

granted_kinds::granted_kinds(unsigned profiles) : profiles_(profiles) {
  Oid const me = GetUserId();
  Oid const owner = extension_owner();
  call([&] {
    every_ = has_privs_of_role(me, owner);
    if (every_) return;
    Relation const table = table_open(member_of_ours(grants.name), AccessShareLock);
    require_columns(table, grants);
    ArrayBuildState* found = nullptr;
    // A few rows, read like a catalog: without a plan, and as committed now.
    SysScanDesc const scan = systable_beginscan(table, InvalidOid, false, nullptr, 0, nullptr);
    while (HeapTuple const row = systable_getnext(scan)) {
      bool null = false;
      Datum const profile = checked_column(row, table->rd_att, grant_profile, TEXTOID, &null);
      if (null || (bit_of(text_of(profile)) & profiles) == 0) continue;
      Datum const role = checked_column(row, table->rd_att, grant_role, OIDOID, &null);
      if (null || !has_privs_of_role(me, DatumGetObjectId(role))) continue;
      Datum const kinds = checked_column(row, table->rd_att, grant_kinds, TEXTARRAYOID, &every_);
      if (every_) break;
      Datum* names;
      int count;
      deconstruct_array(DatumGetArrayTypeP(kinds), TEXTOID, -1, false, TYPALIGN_INT, &names, nullptr, &count);
      for (int at = 0; at < count; ++at)
        found = accumArrayResult(found, names[at], false, TEXTOID, CurrentMemoryContext);
    }
    systable_endscan(scan);
    table_close(table, AccessShareLock);
    if (found == nullptr) return;
    kinds_ = found->dvalues;
    count_ = found->nelems;
  });
}

bool granted_kinds::has(std::string_view kind) const {
  return every_ || std::any_of(kinds_, kinds_ + count_, [&](Datum each) { return text_of(each) == kind; });
}

bool granted_kinds::only(std::string_view kind) const {
  return !every_ && std::all_of(kinds_, kinds_ + count_, [&](Datum each) { return text_of(each) == kind; });
}

void granted_kinds::require(std::string_view kind) const {
  if (has(kind)) return;
  refused const who = who_lacks(profiles_);
  throw error(sqlstate::insufficient_privilege,
              (message_text<384>() << "role " << quoted{who.role} << " does not have the profile " << who.profile
                                   << " for kind " << quoted{kind})
                  .view(),
              (message_text<384>() << "The extension's owner can grant it: SELECT ql3.ql3_grant(" << who.argument
                                   << ", '" << who.profile << "', '{" << kind << "}').")
                  .view());
}

void granted_kinds::require_some() const {
  if (any()) return;
  refused const who = who_lacks(profiles_);
  throw error(sqlstate::insufficient_privilege,
              (message_text<384>() << "role " << quoted{who.role} << " does not have the profile " << who.profile
                                   << " for any kind")
                  .view(),
              (message_text<384>() << "The extension's owner can grant it: SELECT ql3.ql3_grant(" << who.argument
                                   << ", '" << who.profile << "').")
                  .view());
}

void granted_kinds::require_every() const {
  if (every_) return;
  refused const who = who_lacks(profiles_);
  throw error(sqlstate::insufficient_privilege,
              (message_text<384>() << "role " << quoted{who.role} << " does not have the profile " << who.profile
                                   << " for all kinds")
                  .view(),
              (message_text<384>() << "The extension's owner can grant it: SELECT ql3.ql3_grant(" << who.argument
                                   << ", '" << who.profile << "').")
                  .view());
}

namespace {

// A view asks it of each of its rows: the grants are read once for the query.
Datum may_see(FunctionCallInfo fcinfo) {
  FmgrInfo& query = *fcinfo->flinfo;
  if (query.fn_extra == nullptr) {
    require_same_version();
    arguments(fcinfo).require(0, TEXTOID);
    query.fn_extra = in_memory(query.fn_mcxt, [&] {
      void* const place = call([] { return palloc(sizeof(granted_kinds)); });
      return new (place) granted_kinds(any_profile);
    });
  }
  auto const& mine = *static_cast<const granted_kinds*>(query.fn_extra);
  return BoolGetDatum(fcinfo->args[0].isnull ? mine.every() : mine.has(text_of(fcinfo->args[0].value)));
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_may_see, ql3::pg::may_see)
