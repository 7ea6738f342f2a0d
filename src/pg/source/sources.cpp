#include "pg/source/sources.hpp"

#include "pg/server/compat.hpp"
#include "pg/server/statement.hpp"
#include "pg/source/table_source.hpp"

#include <algorithm>

namespace ql3::pg {

namespace {

constinit statement known_kind{"SELECT 1 FROM ql3.recovery_sources WHERE kind = $1", TEXTOID};

[[noreturn]] void refuse_unknown(std::string_view kind) {
  throw error(sqlstate::undefined_object,
              (message_text<256>() << "no source is attached for kind " << quoted{kind}).view(),
              "Attach one with ql3.ql3_attach_source(kind, relation).");
}

constexpr std::size_t kinds_shown = 5;

message_text<384> names_of(const per_source<source>& some) {
  message_text<384> names;
  for (std::size_t at = 0; at < std::min(some.size(), kinds_shown); ++at)
    names << (at == 0 ? "" : ", ") << quoted{some[at].kind};
  if (some.size() > kinds_shown) names << " and " << some.size() - kinds_shown << " more";
  return names;
}

[[noreturn]] void refuse_all_paused(const per_source<source>& paused) {
  if (paused.size() == 1) refuse_paused(paused[0]);
  throw error(
      sqlstate::not_in_prerequisite_state,
      (message_text<512>() << "all " << paused.size() << " kinds are paused: " << names_of(paused).view()).view(),
      "Resume one with ql3.ql3_resume(kind, reason), or all with ql3.ql3_resume(NULL, reason). Active claims can still "
      "be settled, renewed and released.")
      .named("paused");
}

// A preset's view reports other damage itself.
blindness unresolved(const source& from, const char* code, std::string_view problem) {
  std::optional<std::string_view> const preset = preset_of(from);
  message_text<512> text;
  if (!preset && is_named_after_kind(from.name, from.kind))
    return blind(code, (text << problem << "; repair it with: ql3 attach --table, and its options").view());
  if (!preset) return blind(code, problem);
  text << problem << "; repair it with: ql3 attach --preset ";
  for (const char& each : *preset) text << (each == '_' ? "-" : std::string_view(&each, 1));
  return blind(code, (text << " --kind " << from.kind).view());
}

}  // namespace

std::optional<std::string_view> preset_of(const source& from) {
  for (std::string_view const each : {"graphile_worker", "oban", "pg_boss", "procrastinate", "river", "solid_queue"})
    if (from.name == (message_text<64>() << "ql3_" << each << "_source").view()) return each;
  return std::nullopt;
}

std::optional<kind_list> read_kinds(const arguments& given, int position) {
  if (given.is_null(position)) return std::nullopt;
  kind_list kinds = given.kinds(position, "kinds");
  if (kinds.empty())
    throw error(sqlstate::invalid_parameter, "kinds must not be empty",
                "Omit the argument to select every attached kind.");
  for (std::size_t at = 0; at < kinds.size(); ++at) {
    check_kind(kinds[at], "kinds");
    for (std::size_t before = 0; before < at; ++before)
      if (kinds[before] == kinds[at])
        throw error(sqlstate::invalid_parameter,
                    (message_text<256>() << "kinds names " << quoted{kinds[at]} << " twice").view());
  }
  return kinds;
}

per_source<source> sources_of(const std::optional<kind_list>& kinds, const granted_kinds& mine) {
  if (!kinds) mine.require_some();
  else
    for (std::string_view kind : *kinds) mine.require(kind);
  per_source<source> chosen;
  if (!kinds) {
    for (const source& each : attached_sources())
      if (mine.has(each.kind)) chosen.push_back(each);
    // With nothing but the built-in kind attached this is an error, unless the caller has no other kind: forgetting to
    // attach must not look like an empty page.
    if (chosen.empty() || (chosen.size() == 1 && chosen[0].kind == dispatch_kind && !mine.only(dispatch_kind)))
      throw error(sqlstate::not_in_prerequisite_state, "no source is attached",
                  "Attach one with ql3.ql3_attach_source(kind, relation).");
    return chosen;
  }
  for (std::string_view kind : *kinds) {
    std::optional<source> const named = source_of(kind);
    if (!named || chosen.size() == chosen.capacity()) refuse_unknown(kind);
    chosen.push_back(*named);
  }
  return chosen;
}

void refuse_paused(const source& which) {
  throw error(sqlstate::not_in_prerequisite_state,
              (message_text<256>() << "kind " << quoted{which.kind} << " is paused").view(),
              "Resume it with ql3.ql3_resume(kind, reason). Active claims can still be settled, renewed and released.")
      .named("paused");
}

per_source<source> unpaused(const per_source<source>& sources, bool all_kinds) {
  per_source<source> open;
  per_source<source> paused;
  for (const source& each : sources) (each.paused ? paused : open).push_back(each);
  // The built-in kind alone is nothing to claim for who named none.
  bool const alone = all_kinds && open.size() == 1 && open[0].kind == dispatch_kind;
  if (open.empty() || (alone && !paused.empty())) refuse_all_paused(paused);
  for (const source& each : paused)
    warn(sqlstate::not_in_prerequisite_state,
         (message_text<256>() << "kind " << quoted{each.kind} << " is paused and was skipped").view(),
         "Resume it with ql3.ql3_resume(kind, reason).");
  return open;
}

const source* page_sources::of(std::string_view kind) {
  for (const known& each : known_)
    if (each.kind == kind) return each.from ? &*each.from : nullptr;
  known_.push_back({kind, source_of(kind)});
  return known_.back().from ? &*known_.back().from : nullptr;
}

void require_known_kind(std::string_view kind) {
  if (known_kind.run(params().text(kind)).empty()) refuse_unknown(kind);
}

blindness blind(const char* code, std::string_view message) {
  blindness made{};
  strlcpy(made.sqlstate, code, sizeof made.sqlstate);
  // An error of the user's view is cut at a character boundary, as every free text.
  std::string_view const kept = kept_note(message, sizeof made.message - 1);
  std::memcpy(made.message, kept.data(), kept.size());
  return made;
}

blindness blind(const ErrorData* raised) {
  return blind(unpack_sql_state(raised->sqlerrcode), raised->message == nullptr ? "" : raised->message);
}

std::optional<blindness> resolve(const source& from, resolved_source& to) {
  to = call([&] {
    resolved_source now{InvalidOid, InvalidOid};
    Oid const schema = get_namespace_oid(from.schema.data(), true);
    if (OidIsValid(schema)) now.relation = get_relname_relid(from.name.data(), schema);
    if (!OidIsValid(now.relation)) return now;
    HeapTuple const tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(now.relation));
    if (!HeapTupleIsValid(tuple)) return now;
    now.owner = reinterpret_cast<Form_pg_class>(GETSTRUCT(tuple))->relowner;
    ReleaseSysCache(tuple);
    return now;
  });
  if (!OidIsValid(to.owner))
    return unresolved(
        from, "42P01",
        (message_text<256>() << "relation " << from.schema << "." << from.name << " does not exist").view());
  if (to.owner == from.owner_id) return std::nullopt;
  // After a restore the owner has another OID, but the name that the dump recorded.
  bool const fits = call([&] {
    return to.owner == get_role_oid(from.owner.data(), true) ||
           (from.of_extension && OidIsValid(getExtensionOfObject(RelationRelationId, to.relation)));
  });
  if (fits) return std::nullopt;
  std::string_view const advice = preset_of(from) ? "" : "detach and attach the source again: ";
  return unresolved(from, "42501",
                    (message_text<256>() << advice << "relation " << from.schema << "." << from.name
                                         << " no longer belongs to role " << from.owner)
                        .view());
}

void warn_blind(const source& which, const blindness& why) {
  warn(why.sqlstate,
       (message_text<512>() << "source of kind " << quoted{which.kind} << " cannot be read: " << why.message).view(),
       "The other kinds are not affected. ql3.ql3_observe() shows this one as blind until it is fixed.");
}

}  // namespace ql3::pg
