#include "pg/ready/catalog_form.hpp"

#include <algorithm>

#include "pg/ready/object_forms.hpp"
#include "pg/server/arguments.hpp"
#include "pg/server/extension.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

extern "C" {
#include "catalog/dependency.h"
#include "catalog/pg_extension.h"
}

namespace ql3::pg {

namespace {

// The definitions of the views $1, and what they read. pg_get_viewdef() changes between majors: a view of one relation
// is printed with its alias before every column up to 15 and without later, so the alias goes, and AT TIME ZONE is a
// call in 13. Which views and row types a view depends on differs too.
constinit statement view_definitions{R"sql(
SELECT concat_ws(' ',
         (SELECT CASE WHEN single IS NULL THEN def ELSE regexp_replace(def, '\m' || single || '[.]', '', 'g') END
            FROM (SELECT regexp_replace(pg_get_viewdef(r.oid, false), 'timezone\((''\w+''::text), ([\w.]+)\)',
                                        '(\2 AT TIME ZONE \1)', 'g') AS def,
                         substring(pg_get_viewdef(r.oid, false) FROM
                           '(?:\sFROM [a-z0-9_]+[.][a-z0-9_]+|\)) ([a-z]+)'
                           '(?:\s+WHERE ' || repeat('(?:[^()]|\(', 12) || '[^()]*' || repeat('\))*', 12) || ')?;$')
                           AS single) AS v),
         (SELECT 'reads ' || string_agg(seen, ', ' ORDER BY seen COLLATE "C")
            FROM (SELECT DISTINCT pg_describe_object(d.refclassid, d.refobjid, d.refobjsubid) AS seen
                    FROM pg_rewrite AS w JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = w.oid
                   WHERE w.ev_class = r.oid AND d.deptype = 'n'
                     AND NOT (d.refclassid = 'pg_class'::regclass
                              AND (d.refobjid = r.oid
                                   OR (SELECT relkind = 'c' FROM pg_class WHERE oid = d.refobjid)))) AS d))
  FROM unnest($1) WITH ORDINALITY AS r (oid, n) ORDER BY r.n
)sql",
                                     OIDARRAYOID};

// The objects of the schema and of the extension $1 that have no normal form.
constinit statement other_objects{R"sql(
SELECT DISTINCT concat('object ', pg_describe_object(d.classid, d.objid, 0))
  FROM (SELECT d.classid, d.objid FROM pg_depend AS d JOIN pg_namespace AS n ON d.refobjid = n.oid
         WHERE d.refclassid = 'pg_namespace'::regclass AND n.nspname = $1
        UNION
        SELECT d.classid, d.objid FROM pg_depend AS d JOIN pg_extension AS e ON d.refobjid = e.oid
         WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e' AND e.extname = $1) AS d
 WHERE d.classid NOT IN ('pg_class'::regclass, 'pg_proc'::regclass, 'pg_namespace'::regclass, 'pg_rewrite'::regclass,
                         'pg_trigger'::regclass)
   AND NOT EXISTS (SELECT FROM pg_type AS t WHERE d.classid = 'pg_type'::regclass AND t.oid = d.objid
                      AND (t.typrelid <> 0 OR t.typelem <> 0))
)sql",
                                  TEXTOID};

constexpr catalog_key extension_by_name{ExtensionRelationId, ExtensionNameIndexId, Anum_pg_extension_extname};
constexpr catalog_key indexes_of{IndexRelationId, IndexIndrelidIndexId, Anum_pg_index_indrelid};
constexpr catalog_key function_by_oid{ProcedureRelationId, ProcedureOidIndexId, Anum_pg_proc_oid};

// These two run inside a leaf.

// Returns the extension's schema, or InvalidOid.
Oid describe_extension(form_reading& to, const char* name) {
  each_catalog_row<FormData_pg_extension>(
      to.snapshot, extension_by_name, CStringGetDatum(name), Datum(0), [&](const auto& found) {
        to.extension = found->oid;
        to.owner = found->extowner;
        catalog_row<FormData_pg_extension> const kept{heap_copytuple(found.tuple), found.descriptor};
        to.dumped = catalog_array(kept.value(Anum_pg_extension_extconfig, OIDARRAYOID), OIDOID);
        to.conditions = catalog_array(kept.value(Anum_pg_extension_extcondition, TEXTARRAYOID), TEXTOID);
        form_text form;
        form.add("version", found.printed(Anum_pg_extension_extversion)).flag("relocatable", found->extrelocatable);
        to.add(psprintf("extension %s", name), form.text());
      });
  Oid schema = InvalidOid;
  if (!OidIsValid(to.extension)) return schema;
  each_catalog_row<FormData_pg_namespace>(
      to.snapshot, schema_by_name, CStringGetDatum(name), Datum(0), [&](const auto& found) {
        schema = found->oid;
        form_text form;
        to.add(psprintf("schema %s", name),
               to.add_belonging(form, found->nspowner, NamespaceRelationId, schema).text());
      });
  return schema;
}

// Without a scope, everything in the schema, and the extension's members in other schemas.
void describe_objects(form_reading& to, Oid schema, object_scope scope) {
  List* relations = NIL;
  each_relation_in(to.snapshot, schema, scope, [&](const auto& relation) {
    relations = lappend_oid(relations, relation->oid);
    if (scope.empty()) return;
    each_catalog_row<FormData_pg_index>(to.snapshot, indexes_of, relation->oid, [&](const auto& index) {
      relations = lappend_oid(relations, index->indexrelid);
    });
  });
  each_function_in(to.snapshot, schema, scope, [&](const auto& function) { describe_function(to, function); });
  auto const add_member = [&](const catalog_row<FormData_pg_depend>& member) {
    if (member->deptype != DEPENDENCY_EXTENSION) return;
    if (member->classid == RelationRelationId) relations = list_append_unique_oid(relations, member->objid);
    if (member->classid != ProcedureRelationId) return;
    each_catalog_row<FormData_pg_proc>(to.snapshot, function_by_oid, member->objid, [&](const auto& function) {
      if (function->pronamespace != schema) describe_function(to, function);
    });
  };
  if (scope.empty())
    each_catalog_row<FormData_pg_depend>(to.snapshot, dependents_of, ObjectIdGetDatum(ExtensionRelationId),
                                         ObjectIdGetDatum(to.extension), add_member);
  for (int at = 0; at < list_length(relations); ++at) describe_relation(to, list_nth_oid(relations, at));
}

void add_view_definitions(const form_reading& to) {
  std::span<const view_line> const views = call([&] { return array_of<view_line>(to.views); });
  if (views.empty()) return;
  Datum const ids = call([&] {
    ArrayBuildState* all = nullptr;
    for (const view_line& each : views)
      all = accumArrayResult(all, ObjectIdGetDatum(each.view), false, OIDOID, CurrentMemoryContext);
    return makeArrayResult(all, CurrentMemoryContext);
  });
  rows const found = view_definitions.run_unprepared(params().add(ids));
  for (int at = 0; at < found.size(); ++at) {
    contract_line& line = *views[static_cast<std::size_t>(at)].line;
    std::string_view const definition = keep_text(found.text(at, 1));
    line.form = call([&] { return form_text().add(line.form.data()).add(definition.data()).text(); });
  }
}

void add_other_objects(form_reading& to, std::string_view extension) {
  rows const found = other_objects.run_unprepared(params().text(extension));
  for (int at = 0; at < found.size(); ++at) {
    std::string_view const object = keep_text(found.text(at, 1));
    call([&] { to.add(object.data(), ""); });
  }
}

// An inheritance is found from both of its tables, and a table can be in several subscriptions.
std::span<const contract_line> in_order_without_repeats(const List* lines) {
  std::span<contract_line> const all = call([&] { return array_of<contract_line>(lines); });
  auto const both = [](const contract_line& line) { return std::pair(line.object, line.form); };
  std::ranges::sort(all, {}, both);
  return all.first(all.size() - std::ranges::unique(all, {}, both).size());
}

Datum catalog_form_rows(FunctionCallInfo fcinfo) {
  arguments const given(fcinfo);
  std::string_view const extension = given.text(0, "extension");
  if (extension != core_extension && extension != ledger_extension)
    throw error(sqlstate::invalid_parameter,
                (message_text<256>() << "not a ql3 extension: " << quoted{extension}).view(),
                "The extensions are ql3 and ql3_ledger.");
  result_set result(fcinfo);
  in_session(
      [&](session& opened) {
        opened.unpin();
        opened.print_plainly();
        for (const contract_line& line : read_catalog_form(extension))
          result_row().text(line.object).text(line.form).into_any(result);
        opened.pin();
      },
      versions_may::differ);
  return Datum(0);
}

}  // namespace

std::span<const contract_line> read_catalog_form(std::string_view extension, object_scope scope) {
  // The caller's privileges must not decide which names are printed with their schema.
  as_extension_owner const now;
  std::string_view const name = keep_text(extension);
  form_reading read{.snapshot = fresh_snapshot()};
  call([&] {
    Oid const schema = describe_extension(read, name.data());
    if (OidIsValid(read.extension)) describe_objects(read, schema, scope);
  });
  release_snapshot(read.snapshot);
  if (scope.empty()) {
    add_view_definitions(read);
    add_other_objects(read, extension);
  }
  return in_order_without_repeats(read.lines);
}

}  // namespace ql3::pg

QL3_FUNCTION(ql3_catalog_form, ql3::pg::catalog_form_rows)
