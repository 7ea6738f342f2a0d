// ql3_grant and ql3_revoke: the rights of a profile, and the record of who has which.
#include "pg/server/compat.hpp"
#include "pg/session/session.hpp"
#include "pg/source/sources.hpp"

extern "C" {
#include "catalog/pg_extension.h"
#include "utils/fmgroids.h"
}

namespace ql3::pg {

namespace {

constinit statement rights_of_profiles{
    "SELECT DISTINCT privilege || ' ON ' || object FROM ql3.profile_rights() WHERE profile = $1 OR $1 IS NULL",
    TEXTOID};
constinit statement has_every_kind{
    "SELECT FROM ql3.granted_profiles WHERE role = $1 AND profile = $2 AND kinds IS NULL", OIDOID, TEXTOID};
constinit statement extend_grant{
    "UPDATE ql3.granted_profiles SET role_name = $3, kinds = CASE WHEN $4 IS NOT NULL THEN"
    "   ARRAY(SELECT DISTINCT k COLLATE \"C\" FROM unnest(kinds || $4) AS k ORDER BY 1) END"
    " WHERE role = $1 AND profile = $2",
    OIDOID, TEXTOID, TEXTOID, TEXTARRAYOID};
constinit statement add_grant{
    "INSERT INTO ql3.granted_profiles (role_name, profile, kinds, granted_at) VALUES ($1, $2, $3, $4)", TEXTOID,
    TEXTOID, TEXTARRAYOID, TIMESTAMPTZOID};
constinit statement reduce_grant{
    "UPDATE ql3.granted_profiles SET kinds = ARRAY(SELECT k FROM unnest(kinds) AS k WHERE k <> ALL ($3))"
    " WHERE role = $1 AND profile = $2 AND kinds @> $3 AND NOT kinds <@ $3",
    OIDOID, TEXTOID, TEXTARRAYOID};
constinit statement remove_grant{
    "DELETE FROM ql3.granted_profiles"
    " WHERE role = $1 AND profile = $2 AND ($3 IS NULL OR (kinds @> $3 AND kinds <@ $3))",
    OIDOID, TEXTOID, TEXTARRAYOID};
constinit statement grants_of{"SELECT profile FROM ql3.granted_profiles WHERE role = $1", OIDOID};

// Everything of a schema on which somebody but the owner has a right, as the REVOKE that ends it.
constinit statement rights_of_others{R"sql(
  WITH ns AS (SELECT oid, nspname, nspowner, nspacl FROM pg_catalog.pg_namespace WHERE nspname = $1),
  object (what, name, owner, acl) AS (
    SELECT 'SCHEMA', pg_catalog.quote_ident(nspname), nspowner, coalesce(nspacl, pg_catalog.acldefault('n', nspowner))
      FROM ns
    UNION ALL
    SELECT CASE c.relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, pg_catalog.format('%I.%I', ns.nspname, c.relname),
           c.relowner, c.relacl
      FROM pg_catalog.pg_class AS c JOIN ns ON ns.oid = c.relnamespace WHERE c.relkind IN ('r', 'v', 'm', 'f', 'p', 'S')
    UNION ALL
    SELECT 'ROUTINE', p.oid::pg_catalog.regprocedure::text, p.proowner,
           coalesce(p.proacl, pg_catalog.acldefault('f', p.proowner))
      FROM pg_catalog.pg_proc AS p JOIN ns ON ns.oid = p.pronamespace
    UNION ALL
    SELECT 'TYPE', pg_catalog.format('%I.%I', ns.nspname, t.typname), t.typowner,
           coalesce(t.typacl, pg_catalog.acldefault('T', t.typowner))
      FROM pg_catalog.pg_type AS t JOIN ns ON ns.oid = t.typnamespace
      LEFT JOIN pg_catalog.pg_class AS c ON c.oid = t.typrelid
     WHERE t.typelem = 0 AND coalesce(c.relkind, 'c') = 'c')
  SELECT DISTINCT pg_catalog.format('REVOKE ALL ON %s %s FROM %s', o.what, o.name,
           CASE x.grantee WHEN 0 THEN 'PUBLIC' ELSE pg_catalog.quote_ident(pg_catalog.pg_get_userbyid(x.grantee)) END)
    FROM object AS o, pg_catalog.aclexplode(o.acl) AS x WHERE x.grantee <> o.owner
)sql",
                                     NAMEOID};

void require_extension_owner(const char* what) {
  bool const owner = call([] {
    Oid const table = get_relname_relid("granted_profiles", get_namespace_oid("ql3", false));
    return compat::owns_relation(table, GetUserId());
  });
  if (!owner)
    throw error(sqlstate::insufficient_privilege,
                (message_text<128>() << what << "() can only be called by the owner of the extension").view());
}

void run_utility(const char* sql) {
  call([&] {
    int const code = SPI_execute(sql, false, 0);
    if (code < 0) elog(ERROR, "could not change ql3 privileges: %s", SPI_result_code_string(code));
  });
}

// GRANT … TO or REVOKE … FROM, for one profile or all of them.
void change_rights(const char* verb, const char* direction, std::string_view role,
                   const std::optional<std::string_view>& profile) {
  rows const found = rights_of_profiles.run(params().text(profile));
  for (int at = 0; at < found.size(); ++at) {
    std::string_view const right = keep_text(found.text(at, 1));
    run_utility(call([&] {
      return const_cast<const char*>(
          psprintf("%s %s %s %s", verb, right.data(), direction, quote_identifier(role.data())));
    }));
  }
}

Datum keep_to_owner(FunctionCallInfo fcinfo) {
  if (!creating_extension)
    throw error(sqlstate::not_in_prerequisite_state, "this function can only be called from an extension script");
  Datum const schema = arguments(fcinfo).datum(0, "schema", NAMEOID);
  in_session([&] {
    rows const found = rights_of_others.run(params().add(schema));
    for (int at = 0; at < found.size(); ++at) run_utility(keep_text(found.text(at, 1)).data());
  });
  return Datum(0);
}

// What both functions take.
struct grant_request {
  Oid role;
  std::string_view role_name;
  std::string_view profile;
  unsigned bits;
  std::optional<Datum> kinds;  // text[], checked

  // The first parameters of every statement about it.
  params named() const {
    params to;
    to.add(ObjectIdGetDatum(role)).text(profile);
    return to;
  }
  params with_kinds(params to) const { return kinds ? to.add(*kinds) : to.null(); }
};

grant_request read_request(const arguments& given) {
  grant_request request{};
  request.role = given.oid(0, "role");
  char* const name = call([&] { return GetUserNameFromId(request.role, true); });
  if (name == nullptr)
    throw error(sqlstate::undefined_object,
                (message_text<128>() << "role with OID " << request.role << " does not exist").view());
  request.role_name = name;
  request.profile = given.text(1, "profile");
  request.bits = profile_of(request.profile);
  if (read_kinds(given, 2)) request.kinds = given.datum(2, "kinds", TEXTARRAYOID);
  if (request.kinds && request.bits == backup)
    throw error(sqlstate::invalid_parameter, "the backup profile cannot be limited to some kinds",
                "Omit the kinds argument.");
  return request;
}

// A role that has the profile for every kind can be neither given nor denied single kinds: it would look like a
// restriction and would not be one.
void refuse_some_of_every(const grant_request& request) {
  if (!request.kinds || has_every_kind.run(request.named()).empty()) return;
  throw error(sqlstate::not_in_prerequisite_state,
              (message_text<256>() << "role " << quoted{request.role_name} << " has the profile "
                                   << quoted{request.profile} << " for every kind")
                  .view(),
              "To limit the role to some kinds, revoke the profile and grant those kinds in one transaction.");
}

Datum grant(FunctionCallInfo fcinfo) {
  require_writable("ql3_grant");
  grant_request const request = read_request(arguments(fcinfo));
  require_extension_owner("ql3_grant");
  in_session([&] {
    refuse_some_of_every(request);
    change_rights("GRANT", "TO", request.role_name, request.profile);
    if (extend_grant.write(request.with_kinds(request.named().text(request.role_name))) != 0) return;
    add_grant.write(request.with_kinds(params().text(request.role_name).text(request.profile)).time(clock_now()));
  });
  return Datum(0);
}

Datum revoke(FunctionCallInfo fcinfo) {
  require_writable("ql3_revoke");
  grant_request const request = read_request(arguments(fcinfo));
  require_extension_owner("ql3_revoke");
  in_session([&] {
    refuse_some_of_every(request);
    if (request.kinds && reduce_grant.write(request.with_kinds(request.named())) != 0) return;
    if (remove_grant.write(request.with_kinds(request.named())) == 0)
      throw error(sqlstate::undefined_object,
                  (message_text<256>() << "role " << quoted{request.role_name} << " does not have the profile "
                                       << quoted{request.profile} << (request.kinds ? " for these kinds" : ""))
                      .view());
    // Profiles overlap: take everything, give back what the others still grant.
    change_rights("REVOKE", "FROM", request.role_name, {});
    rows const others = grants_of.run(params().add(ObjectIdGetDatum(request.role)));
    for (int at = 0; at < others.size(); ++at) change_rights("GRANT", "TO", request.role_name, others.text(at, 1));
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_grant, ql3::pg::grant)
QL3_FUNCTION(ql3_keep_to_owner, ql3::pg::keep_to_owner)
QL3_FUNCTION(ql3_revoke, ql3::pg::revoke)
