// ql3_attach_source, ql3_detach_source, and ql3_run_as_owner for what a preset makes first.
#include "pg/server/compat.hpp"
#include "pg/session/audit.hpp"
#include "pg/session/session.hpp"
#include "pg/source/index_advice.hpp"
#include "pg/source/plans.hpp"
#include "pg/source/reader.hpp"
#include "pg/source/rights.hpp"
#include "pg/source/transition.hpp"

extern "C" {
#include "rewrite/rewriteHandler.h"
#include "storage/lmgr.h"
#include "utils/json.h"
}

namespace ql3::pg {

namespace {

enum attach_argument : int { arg_kind, arg_relation, arg_transition, arg_max_failures, arg_max_hold, arg_allow_slow };

constinit statement attached_count{
    "SELECT pg_catalog.count(*) FROM ql3.recovery_sources WHERE attached AND kind NOT IN ('dispatch', $1)", TEXTOID};
// FOR UPDATE also on a detached row: two attaches of one kind exclude each other. The same relation may be attached
// again: with another owner, transition or limit.
constinit statement lock_source{
    "SELECT attached AND (relation_schema, relation_name) <> ($2, $3) FROM ql3.recovery_sources WHERE kind = $1"
    " FOR UPDATE",
    TEXTOID, TEXTOID, TEXTOID};
constinit statement write_source{
    "INSERT INTO ql3.recovery_sources (kind, attached, generation, relation_schema, relation_name, relation_owner,"
    "  relation_owner_id, transition_schema, transition_name, max_failures, max_hold, attached_at, of_extension)"
    " VALUES ($1, true, $11, $2, $3, $4, $12, $5, $6, $7, $8, $9, $10)"
    " ON CONFLICT (kind) DO UPDATE SET attached = true, generation = EXCLUDED.generation,"
    "  relation_schema = EXCLUDED.relation_schema, relation_name = EXCLUDED.relation_name,"
    "  relation_owner = EXCLUDED.relation_owner, relation_owner_id = EXCLUDED.relation_owner_id,"
    "  transition_schema = EXCLUDED.transition_schema,"
    "  transition_name = EXCLUDED.transition_name, max_failures = EXCLUDED.max_failures,"
    "  max_hold = EXCLUDED.max_hold, attached_at = EXCLUDED.attached_at, of_extension = EXCLUDED.of_extension"
    " WHERE NOT ql3.recovery_sources.attached"
    "    OR (ql3.recovery_sources.relation_schema, ql3.recovery_sources.relation_name)"
    "       = (EXCLUDED.relation_schema, EXCLUDED.relation_name)",
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    INT4OID,
    INT8OID,
    TIMESTAMPTZOID,
    BOOLOID,
    INT8OID,
    OIDOID};
constinit statement unset_source{"UPDATE ql3.recovery_sources SET attached = false WHERE kind = $1 AND attached",
                                 TEXTOID};

struct named_object {
  const char* schema;
  const char* name;
  Oid owner;
};

named_object name_of_relation(Oid relation) {
  return call([&] {
    named_object found{};
    HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relation));
    if (!HeapTupleIsValid(tuple)) return found;
    auto* form = reinterpret_cast<Form_pg_class>(GETSTRUCT(tuple));
    found = {get_namespace_name(form->relnamespace), pstrdup(NameStr(form->relname)), form->relowner};
    ReleaseSysCache(tuple);
    // The schema may have been dropped with its relation meanwhile: as if there were none.
    return found.schema == nullptr ? named_object{} : found;
  });
}

named_object name_of_function(Oid function) {
  named_object const found = call([&] {
    Oid const schema = get_func_namespace(function);
    return named_object{OidIsValid(schema) ? get_namespace_name(schema) : nullptr, get_func_name(function), InvalidOid};
  });
  if (found.schema == nullptr || found.name == nullptr)
    throw error(sqlstate::undefined_function, "the transition function does not exist");
  return found;
}

void check_relation(Oid relation, const named_object& named) {
  if (named.name == nullptr) throw error(sqlstate::undefined_object, "the relation does not exist");
  char const relkind = call([&] { return get_rel_relkind(relation); });
  bool const readable = relkind == RELKIND_RELATION || relkind == RELKIND_VIEW || relkind == RELKIND_MATVIEW ||
                        relkind == RELKIND_FOREIGN_TABLE || relkind == RELKIND_PARTITIONED_TABLE;
  if (!readable)
    throw error("42809",
                (message_text<256>() << named.schema << "." << named.name << " is not a table or view").view());
  if (call([&] { return get_rel_persistence(relation); }) == RELPERSISTENCE_TEMP)
    throw error("42809", (message_text<256>() << named.schema << "." << named.name << " is temporary").view(),
                "A source must be visible to every session.");
  // Asked as the caller: this function is SECURITY INVOKER for it.
  if (!call([&] { return compat::owns_relation(relation, GetUserId()); }))
    throw error(sqlstate::insufficient_privilege,
                (message_text<256>() << "must be owner of relation " << named.schema << "." << named.name).view(),
                "A source is read with its owner's privileges, so only its owner may attach it.");
}

void check_order(Oid relation, const named_object& named) {
  column_origin const origin = trace_column(relation, "lost_at");
  if (origin.access == column_access::indexed || sorts_running_jobs(named.name)) return;
  if (origin.access == column_access::not_plain)
    throw error(
        sqlstate::not_in_prerequisite_state,
        (message_text<256>() << "lost_at of " << named.schema << "." << named.name << " is not a plain column").view(),
        "Expose a column or expression that is the first key of an index. Alternatively, attach with allow_slow => "
        "true; every claim then reads the whole relation. The value must not follow the clock, as now() does, or every "
        "verdict is discarded.");
  named_object const table = name_of_relation(origin.table);
  if (table.name == nullptr) throw error(sqlstate::undefined_object, "the relation's underlying table does not exist");
  const char* const advice = index_advice(relation, origin);
  // The hint of a ql3::error has no room for the statements of many partitions.
  call([&] {
    ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                    errmsg("lost_at of %s.%s is not the first column of any index", named.schema, named.name),
                    errhint("%s Alternatively, attach with allow_slow => true; every claim then reads the whole "
                            "relation.",
                            advice)));
  });
}

// As it is now, for a caller who may act as its owner.
named_object hold_relation(Oid relation) {
  check_relation(relation, name_of_relation(relation));
  // Who drops or renames it waits from here on; asked again, because that may just have happened.
  call([&] { LockRelationOid(relation, AccessShareLock); });
  named_object const named = name_of_relation(relation);
  check_relation(relation, named);
  return named;
}

std::string_view attached_json(const named_object& named, const std::optional<std::string_view>& transition) {
  return call([&] {
    StringInfoData json;
    initStringInfo(&json);
    appendStringInfoString(&json, "{\"relation\": ");
    escape_json(&json, quote_qualified_identifier(named.schema, named.name));
    if (transition) {
      appendStringInfoString(&json, ", \"transition\": ");
      escape_json(&json, transition->data());
    }
    appendStringInfoChar(&json, '}');
    return std::string_view(json.data, static_cast<std::size_t>(json.len));
  });
}

[[noreturn]] void refuse_attached(std::string_view kind) {
  throw error(sqlstate::duplicate_object,
              (message_text<256>() << "kind " << quoted{kind} << " is attached to another relation").view(),
              "Detach the current source first with ql3.ql3_detach_source(kind).");
}

struct attach_request {
  std::string_view kind;
  named_object relation;
  Oid transition;
  std::optional<std::string_view> transition_schema;
  std::optional<std::string_view> transition_name;
  std::optional<std::int32_t> max_failures;
  std::optional<std::int64_t> max_hold;
};

// A preset's documented view returns all rows of its source, through a function that no index can serve.
Oid behind_preset_alias(Oid relation) {
  (void)hold_relation(relation);
  return call([&] {
    if (get_rel_relkind(relation) != RELKIND_VIEW) return relation;
    Relation const view = relation_open(relation, NoLock);
    Query* const query = get_view_query(view);
    const auto* const from = query->rtable == NIL ? nullptr : llast_node(RangeTblEntry, query->rtable);
    Oid behind = InvalidOid;
    if (from != nullptr && from->rtekind == RTE_FUNCTION && query->jointree->quals == nullptr) {
      Node* const called = linitial_node(RangeTblFunction, from->functions)->funcexpr;
      const auto* const function = IsA(called, FuncExpr) ? reinterpret_cast<FuncExpr*>(called) : nullptr;
      std::string_view const name = function == nullptr ? "" : get_func_name(function->funcid);
      if (name.starts_with("ql3_") && name.ends_with("_alias_rows"))
        behind = get_typ_typrelid(function->funcresulttype);
    }
    relation_close(view, NoLock);
    return OidIsValid(behind) ? behind : relation;
  });
}

void check_and_lock_relation(attach_request& request, Oid relation, bool allow_slow) {
  relation = behind_preset_alias(relation);
  request.relation = hold_relation(relation);
  check_source_columns(relation);
  if (!allow_slow) check_order(relation, request.relation);
}

attach_request read_attach_request(const arguments& given) {
  attach_request request{};
  request.kind = given.text(arg_kind, "kind");
  check_source_kind(request.kind);
  Oid const relation = given.oid(arg_relation, "relation");
  if (!given.is_null(arg_max_failures)) {
    request.max_failures = given.number32(arg_max_failures, "max_failures");
    check_max_failures(*request.max_failures);
  }
  if (!given.is_null(arg_max_hold)) request.max_hold = check_max_hold(given.length(arg_max_hold, "max_hold"));
  check_and_lock_relation(request, relation, given.boolean(arg_allow_slow, "allow_slow"));
  if (!given.is_null(arg_transition)) {
    Oid const function = given.oid(arg_transition, "transition");
    check_transition(function, request.relation.owner);
    named_object const transition = name_of_function(function);
    request.transition = function;
    request.transition_schema = transition.schema;
    request.transition_name = transition.name;
  }
  return request;
}

// Answers false when another session attached the kind to another relation while we waited.
bool write_attached(const attach_request& request) {
  char* const owner = call([&] { return GetUserNameFromId(request.relation.owner, false); });
  params to;
  to.text(request.kind)
      .text(std::string_view(request.relation.schema))
      .text(std::string_view(request.relation.name))
      .text(std::string_view(owner))
      .text(request.transition_schema)
      .text(request.transition_name)
      .number32(request.max_failures);
  if (request.max_hold) to.number(*request.max_hold);
  else to.null();
  // A generation never seen before, also after DROP and CREATE EXTENSION: cursors of an earlier one are void.
  auto const generation = static_cast<std::int64_t>(random_bits() >> 1) | 1;
  to.time(clock_now()).boolean(creating_extension).number(generation).add(ObjectIdGetDatum(request.relation.owner));
  return write_source.write(to) != 0;
}

// Reads the source once, to say now what would keep claims from its targets.
void try_source(std::string_view kind) {
  source_reader reader(*source_of(kind));
  (void)reader.page(place{}, 1, false);
  if (reader.is_blind() && std::string_view(reader.why().sqlstate) == sqlstate::collation_mismatch)
    throw error(sqlstate::collation_mismatch, reader.why().message,
                "Give the column the same COLLATE on both servers: \"C\" sorts alike everywhere.");
  if (reader.is_blind()) warn_blind(reader.from(), reader.why());
  reader.warn_of_flaw();
}

Datum attach_source(FunctionCallInfo fcinfo) {
  require_writable("ql3_attach_source");
  attach_request const request = read_attach_request(arguments(fcinfo));
  const named_object& named = request.relation;
  if (!creating_extension && is_as_strong_as_superuser(named.owner))
    warn("01000", superusers_only(request.kind, named.schema, named.name, named.owner).view(),
         "To use a supervisor that is not a superuser, transfer the view and transition to the tables' owner (ALTER "
         "... OWNER TO), then attach again.");

  in_session([&] {
    require_kind(operators, request.kind);
    intend_to_write("recovery_sources");
    {
      rows const known = lock_source.run(
          params().text(request.kind).text(std::string_view(named.schema)).text(std::string_view(named.name)));
      if (!known.empty() && known.boolean(0, 1)) refuse_attached(request.kind);
    }
    // Nobody else attaches from here to our commit.
    lock_chain();
    {
      rows const count = attached_count.run(params().text(request.kind), 0, sight::latest);
      if (count.number(0, 1) >= sources_max)
        throw error(sqlstate::program_limit_exceeded,
                    (message_text<128>() << "at most " << sources_max << " sources can be attached").view());
    }
    if (!write_attached(request)) refuse_attached(request.kind);
    // The script of another extension attaches its source again at a restore, so that is no operator's act.
    if (creating_extension) return;
    audit({"attach", request.kind, {}, {}, {}, attached_json(named, request.transition_name)});
    try_source(request.kind);
  });
  return Datum(0);
}

Datum detach_source(FunctionCallInfo fcinfo) {
  require_writable("ql3_detach_source");
  arguments const given(fcinfo);
  std::string_view const kind = given.text(0, "kind");
  check_source_kind(kind);
  in_session([&] {
    require_kind(operators, kind);
    if (unset_source.write(params().text(kind)) == 0)
      throw error(sqlstate::undefined_object,
                  (message_text<256>() << "no source is attached for kind " << quoted{kind}).view());
    audit({"detach", kind, {}, {}, "{\"attached\": true}", "{\"attached\": false}"});
  });
  return Datum(0);
}

void require_set_role(Oid role) {
  if (call([&] { return compat::can_set_role(GetUserId(), role); })) return;
  std::string_view const name = call([&] { return GetUserNameFromId(role, false); });
  throw error(sqlstate::insufficient_privilege,
              (message_text<256>() << "permission denied to run statements as role " << quoted{name}).view(),
              "The caller must be able to SET ROLE to the relation's owner. Grant that role WITH SET TRUE.");
}

// Statements may contain secrets, so the audit event has only their digest.
void audit_run_as_owner(const named_object& relation, std::string_view statements) {
  unsigned char digest[digest_size];
  digest_of(statements.data(), statements.size(), digest);
  std::string_view const details = call([&] {
    StringInfo const json = makeStringInfo();
    appendStringInfoString(json, "{\"relation\": ");
    escape_json(json, quote_qualified_identifier(relation.schema, relation.name));
    appendStringInfoString(json, ", \"owner\": ");
    escape_json(json, GetUserNameFromId(relation.owner, false));
    appendStringInfoString(json, ", \"statements_sha256\": \"");
    for (unsigned char const byte : digest) appendStringInfo(json, "%02x", byte);
    appendStringInfoString(json, "\"}");
    return json->data;
  });
  audit({"run_as_owner", {}, {}, {}, {}, details});
}

// SET ROLE would not do: whatever code of the owner runs on the way could set it back. Here it cannot, and it leaves
// nothing behind that would run later, as somebody else.
Datum run_as_owner(FunctionCallInfo fcinfo) {
  require_writable("ql3_run_as_owner");
  arguments const given(fcinfo);
  named_object const named = hold_relation(given.oid(0, "relation"));
  require_set_role(named.owner);
  const char* const statements = keep_text(given.text(1, "statements")).data();
  pending_triggers_stay const others;
  call([&] {
    Oid user;
    int context;
    GetUserIdAndSecContext(&user, &context);
    int const level = NewGUCNestLevel();
    if (SPI_connect() != SPI_OK_CONNECT) elog(ERROR, "ql3 could not connect to SPI");
    become_source_owner(named.owner);
    int const code = SPI_execute(statements, false, 0);
    if (code < 0) elog(ERROR, "ql3_run_as_owner failed: %s", SPI_result_code_string(code));
    SPI_finish();
    AtEOXact_GUC(false, level);
    SetUserIdAndSecContext(user, context);
  });
  // A restore runs extension scripts again, before it loads the audit log.
  if (!creating_extension) in_session([&] { audit_run_as_owner(named, statements); });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_run_as_owner, ql3::pg::run_as_owner)
QL3_FUNCTION(ql3_attach_source, ql3::pg::attach_source)
QL3_FUNCTION(ql3_detach_source, ql3::pg::detach_source)
