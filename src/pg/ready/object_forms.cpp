#include "pg/ready/object_forms.hpp"

#include <algorithm>

extern "C" {
#include "catalog/dependency.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_language.h"
#include "catalog/pg_opclass.h"
#include "catalog/pg_policy.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_subscription_rel.h"
#include "catalog/pg_trigger.h"
#include "commands/defrem.h"
#include "mb/pg_wchar.h"
#include "utils/fmgrprotos.h"
#include "utils/regproc.h"
}

namespace ql3::pg {

namespace {

// Everything here runs inside a leaf: server structures only.

using class_row = catalog_row<FormData_pg_class>;

constexpr catalog_key class_by_oid{RelationRelationId, ClassOidIndexId, Anum_pg_class_oid};
constexpr catalog_key index_by_oid{IndexRelationId, IndexRelidIndexId, Anum_pg_index_indexrelid};
constexpr catalog_key sequence_by_oid{SequenceRelationId, SequenceRelidIndexId, Anum_pg_sequence_seqrelid};
constexpr catalog_key operator_class_by_oid{OperatorClassRelationId, OpclassOidIndexId, Anum_pg_opclass_oid};
constexpr catalog_key constraint_by_oid{ConstraintRelationId, ConstraintOidIndexId, Anum_pg_constraint_oid};
constexpr catalog_key defaults_of{AttrDefaultRelationId, AttrDefaultIndexId, Anum_pg_attrdef_adrelid};
constexpr catalog_key constraints_of{ConstraintRelationId, ConstraintRelidTypidNameIndexId,
                                     Anum_pg_constraint_conrelid};
constexpr catalog_key triggers_of{TriggerRelationId, TriggerRelidNameIndexId, Anum_pg_trigger_tgrelid};
constexpr catalog_key rules_of{RewriteRelationId, RewriteRelRulenameIndexId, Anum_pg_rewrite_ev_class};
constexpr catalog_key policies_of{PolicyRelationId, PolicyPolrelidPolnameIndexId, Anum_pg_policy_polrelid};
constexpr catalog_key parents_of{InheritsRelationId, InheritsRelidSeqnoIndexId, Anum_pg_inherits_inhrelid};
constexpr catalog_key children_of{InheritsRelationId, InheritsParentIndexId, Anum_pg_inherits_inhparent};
constexpr catalog_key subscriptions_of{SubscriptionRelRelationId, SubscriptionRelSrrelidSrsubidIndexId,
                                       Anum_pg_subscription_rel_srrelid};
constexpr catalog_key dependencies_of{DependRelationId, DependDependerIndexId, Anum_pg_depend_classid,
                                      Anum_pg_depend_objid};

const char* word_for_relation(char kind) {
  switch (kind) {
    case RELKIND_RELATION: return "table";
    case RELKIND_VIEW: return "view";
    case RELKIND_SEQUENCE: return "sequence";
    case RELKIND_INDEX: return "index";
    case RELKIND_COMPOSITE_TYPE: return "type";
    case RELKIND_MATVIEW: return "materialized view";
    case RELKIND_FOREIGN_TABLE: return "foreign table";
    default: return "relation";
  }
}

bool has_columns(char kind) {
  return kind != RELKIND_INDEX && kind != RELKIND_PARTITIONED_INDEX && kind != RELKIND_SEQUENCE;
}

// REINDEX CONCURRENTLY appends _ccnew or _ccold to the name, and a number if that is taken.
bool has_reindex_name(std::string_view name) {
  name = name.substr(0, name.find_last_not_of("0123456789") + 1);
  return name.ends_with("_ccnew") || name.ends_with("_ccold");
}

bool is_reindex_leftover(const form_reading& in, const class_row& relation) {
  if (relation->relkind != RELKIND_INDEX || !has_reindex_name(NameStr(relation->relname))) return false;
  bool is_valid = false;
  each_catalog_row<FormData_pg_index>(in.snapshot, index_by_oid, relation->oid,
                                      [&](const auto& index) { is_valid = index->indisvalid; });
  return !is_valid;
}

bool is_security_barrier(const class_row& relation) {
  catalog_array const options(relation.value(Anum_pg_class_reloptions, TEXTARRAYOID), TEXTOID);
  return std::any_of(options.values, options.values + options.count,
                     [](Datum each) { return strcmp(TextDatumGetCString(each), "security_barrier=true") == 0; });
}

const char* dump_condition(const form_reading& in, Oid relation) {
  for (int at = 0; at < in.dumped.count; ++at) {
    if (DatumGetObjectId(in.dumped.values[at]) != relation) continue;
    const char* const condition = at < in.conditions.count ? TextDatumGetCString(in.conditions.values[at]) : "";
    return *condition == '\0' ? "whole" : condition;
  }
  return nullptr;
}

const char* sequence_text(const catalog_row<FormData_pg_sequence>& sequence) {
  return psprintf("%s start %s step %s from %s to %s%s", type_text(sequence->seqtypid),
                  sequence.printed(Anum_pg_sequence_seqstart), sequence.printed(Anum_pg_sequence_seqincrement),
                  sequence.printed(Anum_pg_sequence_seqmin), sequence.printed(Anum_pg_sequence_seqmax),
                  sequence->seqcycle ? " cycle" : "");
}

const char* index_keys_text(const form_reading& in, const catalog_row<FormData_pg_index>& index) {
  catalog_array const classes(index.value(Anum_pg_index_indclass, OIDVECTOROID), OIDOID);
  catalog_array const collations(index.value(Anum_pg_index_indcollation, OIDVECTOROID), OIDOID);
  catalog_array const options(index.value(Anum_pg_index_indoption, INT2VECTOROID), INT2OID);
  StringInfo const keys = makeStringInfo();
  for (int at = 0; at < std::min({classes.count, collations.count, options.count}); ++at) {
    form_text key;
    key.add(text_from(pg_get_indexdef_ext,
                      {ObjectIdGetDatum(index->indexrelid), Int32GetDatum(at + 1), BoolGetDatum(false)}));
    each_catalog_row<FormData_pg_opclass>(in.snapshot, operator_class_by_oid, DatumGetObjectId(classes.values[at]),
                                          [&](const auto& found) { key.add(NameStr(found->opcname)); });
    key.add(get_collation_name(DatumGetObjectId(collations.values[at])));
    if (int const option = DatumGetInt16(options.values[at]); option != 0) key.add(psprintf("%d", option));
    appendStringInfo(keys, "%s%s", at == 0 ? "" : ", ", key.text());
  }
  return psprintf("(%s)", keys->data);
}

void add_index(form_text& form, const form_reading& in, const catalog_row<FormData_pg_index>& index) {
  form.add("on", relation_text(index->indrelid)).flag("unique", index->indisunique).add(index_keys_text(in, index));
  form.add("where", expression_text(index.value(Anum_pg_index_indpred, TEXTOID), index->indrelid));
  form.flag("invalid", !index->indisvalid).flag("not ready", !index->indisready);
  form.flag("deferrable", !index->indimmediate);
}

const char* relation_form(const form_reading& in, const class_row& relation) {
  form_text form;
  if (relation->relkind == RELKIND_COMPOSITE_TYPE)
    in.add_belonging(form, relation->relowner, TypeRelationId, relation->reltype);
  else if (relation->relkind != RELKIND_INDEX)
    in.add_belonging(form, relation->relowner, RelationRelationId, relation->oid);
  form.flag("unlogged", relation->relpersistence == RELPERSISTENCE_UNLOGGED);
  form.flag("temporary", relation->relpersistence == RELPERSISTENCE_TEMP);
  form.add("using", get_am_name(relation->relam));
  if (relation->relkind == RELKIND_RELATION && relation->relreplident != REPLICA_IDENTITY_DEFAULT)
    form.add("replica identity", letter_text(relation->relreplident));
  form.flag("row security", relation->relrowsecurity).flag("forced", relation->relforcerowsecurity);
  form.flag("partition", relation->relispartition).flag("barrier", is_security_barrier(relation));
  if (OidIsValid(relation->reloftype)) form.add("of type", type_text(relation->reloftype));
  form.add("dumped", dump_condition(in, relation->oid));
  if (relation->relkind == RELKIND_SEQUENCE)
    each_catalog_row<FormData_pg_sequence>(in.snapshot, sequence_by_oid, relation->oid,
                                           [&](const auto& sequence) { form.add(sequence_text(sequence)); });
  else if (!has_columns(relation->relkind))
    each_catalog_row<FormData_pg_index>(in.snapshot, index_by_oid, relation->oid,
                                        [&](const auto& index) { add_index(form, in, index); });
  return form.text();
}

const char* default_text(const form_reading& in, const catalog_row<FormData_pg_attribute>& column) {
  const char* text = nullptr;
  if (column->atthasdef)
    each_catalog_row<FormData_pg_attrdef>(in.snapshot, defaults_of, column->attrelid, [&](const auto& found) {
      if (found->adnum == column->attnum)
        text = expression_text(found.value(Anum_pg_attrdef_adbin, TEXTOID), column->attrelid);
    });
  return text;
}

void describe_columns(form_reading& to, Oid relation, const char* called) {
  const char* previous = nullptr;
  each_catalog_row<FormData_pg_attribute>(to.snapshot, columns_of, relation, [&](const auto& column) {
    if (column->attnum <= 0 || column->attisdropped) return;
    form_text form;
    form.add(format_type_extended(column->atttypid, column->atttypmod,
                                  FORMAT_TYPE_TYPEMOD_GIVEN | FORMAT_TYPE_ALLOW_INVALID));
    if (column->attcollation != get_typcollation(column->atttypid))
      form.add("collate", get_collation_name(column->attcollation));
    form.flag("not null", column->attnotnull);
    form.flag("identity by default", column->attidentity == ATTRIBUTE_IDENTITY_BY_DEFAULT);
    form.flag("identity always", column->attidentity == ATTRIBUTE_IDENTITY_ALWAYS);
    form.add(column->attgenerated != '\0' ? "generated" : "default", default_text(to, column));
    form.add("after", previous);
    previous = pstrdup(NameStr(column->attname));
    to.add(psprintf("column %s.%s", called, previous), form.text());
  });
}

const char* constraint_type_text(const catalog_row<FormData_pg_constraint>& constraint) {
  switch (constraint->contype) {
    case CONSTRAINT_CHECK: return "check";
    case CONSTRAINT_PRIMARY: return "primary key";
    case CONSTRAINT_UNIQUE: return "unique";
    case CONSTRAINT_FOREIGN: return psprintf("foreign key to %s", relation_text(constraint->confrelid));
    case CONSTRAINT_EXCLUSION: return "exclusion";
    default: return letter_text(constraint->contype);
  }
}

const char* constraint_columns_text(const catalog_row<FormData_pg_constraint>& constraint) {
  catalog_array const columns(constraint.value(Anum_pg_constraint_conkey, INT2ARRAYOID), INT2OID);
  if (constraint->contype == CONSTRAINT_CHECK)
    std::sort(columns.values, columns.values + columns.count,
              [](Datum a, Datum b) { return DatumGetInt16(a) < DatumGetInt16(b); });
  StringInfo const names = makeStringInfo();
  for (int at = 0; at < columns.count; ++at)
    if (const char* const name = get_attname(constraint->conrelid, DatumGetInt16(columns.values[at]), true))
      appendStringInfo(names, "%s%s", names->len == 0 ? "" : ", ", name);
  return psprintf("(%s)", names->data);
}

void describe_constraint(form_reading& to, const catalog_row<FormData_pg_constraint>& constraint) {
  // NOT NULL, which has a row from PostgreSQL 18 on, is part of its column, and a trigger has a line of its own.
  constexpr char not_null = 'n';
  if (constraint->contype == not_null || constraint->contype == CONSTRAINT_TRIGGER) return;
  if (list_member_oid(to.constraints, constraint->oid)) return;
  to.constraints = lappend_oid(to.constraints, constraint->oid);
  form_text form;
  form.add(constraint_type_text(constraint)).add(constraint_columns_text(constraint));
  form.add(expression_text(constraint.value(Anum_pg_constraint_conbin, TEXTOID), constraint->conrelid));
  form.flag("deferrable", constraint->condeferrable).flag("deferred", constraint->condeferred);
  form.flag("not valid", !constraint->convalidated);
  to.add(psprintf("constraint %s.%s", relation_text(constraint->conrelid), NameStr(constraint->conname)), form.text());
}

// Including the foreign keys of other tables that refer to this one.
void describe_constraints(form_reading& to, Oid relation) {
  each_catalog_row<FormData_pg_constraint>(to.snapshot, constraints_of, relation,
                                           [&](const auto& own) { describe_constraint(to, own); });
  auto const describe_if_foreign_key = [&](const catalog_row<FormData_pg_depend>& dependent) {
    if (dependent->classid != ConstraintRelationId || list_member_oid(to.constraints, dependent->objid)) return;
    each_catalog_row<FormData_pg_constraint>(to.snapshot, constraint_by_oid, dependent->objid, [&](const auto& other) {
      if (other->confrelid == relation) describe_constraint(to, other);
    });
  };
  each_catalog_row<FormData_pg_depend>(to.snapshot, dependents_of, ObjectIdGetDatum(RelationRelationId),
                                       ObjectIdGetDatum(relation), describe_if_foreign_key);
}

void describe_trigger(form_reading& to, const catalog_row<FormData_pg_trigger>& trigger) {
  if (trigger->tgisinternal) return;
  form_text form;
  form.add(format_procedure(trigger->tgfoid)).add("type", trigger.printed(Anum_pg_trigger_tgtype));
  form.add("enabled", letter_text(trigger->tgenabled)).add("columns", trigger.printed(Anum_pg_trigger_tgattr));
  form.flag("conditional", trigger.value(Anum_pg_trigger_tgqual, TEXTOID).has_value());
  form.flag("deferrable", trigger->tgdeferrable);
  if (std::optional<Datum> const arguments = trigger.value(Anum_pg_trigger_tgargs, BYTEAOID))
    form.add(text_from(binary_encode, {*arguments, CStringGetTextDatum("escape")}));
  to.add(psprintf("trigger %s.%s", relation_text(trigger->tgrelid), NameStr(trigger->tgname)), form.text());
}

void describe_attached_objects(form_reading& to, Oid relation) {
  const char* const name = relation_text(relation);
  each_catalog_row<FormData_pg_trigger>(to.snapshot, triggers_of, relation,
                                        [&](const auto& trigger) { describe_trigger(to, trigger); });
  each_catalog_row<FormData_pg_rewrite>(to.snapshot, rules_of, relation, [&](const auto& rule) {
    to.add(psprintf("rule %s.%s", name, NameStr(rule->rulename)),
           psprintf("event %c enabled %c%s", rule->ev_type, rule->ev_enabled, rule->is_instead ? " instead" : ""));
  });
  each_catalog_row<FormData_pg_policy>(to.snapshot, policies_of, relation, [&](const auto& policy) {
    to.add(psprintf("policy %s.%s", name, NameStr(policy->polname)), psprintf("command %c", policy->polcmd));
  });
  each_catalog_row<FormData_pg_subscription_rel>(to.snapshot, subscriptions_of, relation, [&](const auto&) {
    to.add(psprintf("subscription of %s", name), "writes");
  });
}

void describe_inheritance(form_reading& to, Oid relation) {
  for (const catalog_key& by : {parents_of, children_of})
    each_catalog_row<FormData_pg_inherits>(to.snapshot, by, relation, [&](const auto& pair) {
      to.add(psprintf("child %s of %s", relation_text(pair->inhrelid), relation_text(pair->inhparent)), "inherits");
    });
}

// The library and symbol of a C function, or the digest of another's text.
const char* function_body_text(const catalog_row<FormData_pg_proc>& function) {
  const char* const source = function.printed(Anum_pg_proc_prosrc);
  if (function->prolang == ClanguageId) {
    const char* const library = function.printed(Anum_pg_proc_probin);
    return psprintf("%s:%s", library == nullptr ? "" : library, source);
  }
  const char* const bytes = pg_server_to_any(source, static_cast<int>(strlen(source)), PG_UTF8);
  Datum const digest = DirectFunctionCall1(sha256_bytea, CStringGetTextDatum(bytes));
  return psprintf("body %s", text_from(binary_encode, {digest, CStringGetTextDatum("hex")}));
}

void add_function_settings(form_text& form, const catalog_row<FormData_pg_proc>& function) {
  catalog_array const settings(function.value(Anum_pg_proc_proconfig, TEXTARRAYOID), TEXTOID);
  std::sort(settings.values, settings.values + settings.count,
            [](Datum a, Datum b) { return strcmp(TextDatumGetCString(a), TextDatumGetCString(b)) < 0; });
  for (int at = 0; at < settings.count; ++at) form.add("set", TextDatumGetCString(settings.values[at]));
}

}  // namespace

contract_line* form_reading::add(const char* object, const char* form) {
  lines = list_with(lines, contract_line{object, form});
  return static_cast<contract_line*>(llast(lines));
}

form_text& form_reading::add_belonging(form_text& to, Oid object_owner, Oid catalog, Oid object) const {
  if (object_owner == owner) to.add("owned");
  else to.add("owner", role_text(object_owner));
  bool is_member = false;
  each_catalog_row<FormData_pg_depend>(
      snapshot, dependencies_of, ObjectIdGetDatum(catalog), ObjectIdGetDatum(object), [&](const auto& on) {
        if (on->deptype == DEPENDENCY_EXTENSION && on->refclassid == ExtensionRelationId && on->refobjid == extension)
          is_member = true;
      });
  return to.add(is_member ? "member" : "not a member");
}

void describe_relation(form_reading& to, Oid relation) {
  each_catalog_row<FormData_pg_class>(to.snapshot, class_by_oid, relation, [&](const class_row& found) {
    if (is_reindex_leftover(to, found)) return;
    const char* const schema = get_namespace_name(found->relnamespace);
    const char* const called = psprintf("%s.%s", schema == nullptr ? "" : schema, NameStr(found->relname));
    contract_line* const line =
        to.add(psprintf("%s %s", word_for_relation(found->relkind), called), relation_form(to, found));
    if (found->relkind == RELKIND_VIEW || found->relkind == RELKIND_MATVIEW)
      to.views = list_with(to.views, view_line{relation, line});
    describe_inheritance(to, relation);
    if (!has_columns(found->relkind)) return;
    describe_columns(to, relation, called);
    describe_constraints(to, relation);
    describe_attached_objects(to, relation);
  });
}

void describe_function(form_reading& to, const catalog_row<FormData_pg_proc>& function) {
  const char* const arguments = text_from(pg_get_function_arguments, {ObjectIdGetDatum(function->oid)});
  form_text form;
  form.add(psprintf("(%s)", arguments == nullptr ? "" : arguments));
  form.add(function->proretset ? "returns setof" : "returns", type_text(function->prorettype));
  form.add(get_language_name(function->prolang, true)).add(function_body_text(function));
  if (function->prokind != PROKIND_FUNCTION) form.add("kind", letter_text(function->prokind));
  form.flag("immutable", function->provolatile == PROVOLATILE_IMMUTABLE);
  form.flag("stable", function->provolatile == PROVOLATILE_STABLE);
  form.flag("volatile", function->provolatile == PROVOLATILE_VOLATILE);
  form.flag("strict", function->proisstrict).add(function->prosecdef ? "security definer" : "security invoker");
  form.flag("leakproof", function->proleakproof).add("parallel", letter_text(function->proparallel));
  form.add("cost", function.printed(Anum_pg_proc_procost));
  if (function->prorows > 0) form.add("rows", function.printed(Anum_pg_proc_prorows));
  if (OidIsValid(function->prosupport)) form.add("support", function.printed(Anum_pg_proc_prosupport));
  add_function_settings(form, function);
  to.add_belonging(form, function->proowner, ProcedureRelationId, function->oid);
  to.add(psprintf("function %s", format_procedure(function->oid)), form.text());
}

}  // namespace ql3::pg
