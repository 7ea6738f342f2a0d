#include "pg/source/transition.hpp"

#include "pg/server/extension.hpp"
#include "pg/source/rights.hpp"

extern "C" {
#include "commands/trigger.h"
#include "parser/parse_func.h"
#include "utils/fmgroids.h"
}

namespace ql3::pg {

namespace {

constexpr Oid argument_types[] = {TEXTOID, TEXTOID, TIMESTAMPTZOID, TEXTOID, JSONBOID};
constexpr int argument_count = static_cast<int>(std::size(argument_types));

struct function_facts {
  Oid owner;
  bool found;
  bool takes_incident;
  bool answers_boolean;
};

// REQUIRES: inside a leaf.
bool has_reported_outcome(const char* word) {
  const char* const outcome = GetConfigOption("ql3_transition.outcome", true, false);
  return outcome != nullptr && std::strcmp(outcome, word) == 0;
}

// As ql3_watch_apply does, so that a transition may read ahead for these jobs. That costs more than a few single reads.
void name_batch(std::span<const judged_incident> incidents) {
  if (incidents.size() <= 16) return;
  bounded<std::string_view> ids;
  for (const judged_incident& about : incidents) ids.push_back(about.id);
  Datum const array = text_array(ids);
  call([&] { set_local("ql3_transition.batch", OidOutputFunctionCall(F_ARRAY_OUT, array), GUC_ACTION_LOCAL); });
}

bool has_argument_types(Form_pg_proc function, const Oid* types, int count) {
  return function->pronargs == count &&
         memcmp(function->proargtypes.values, types, sizeof(Oid) * static_cast<std::size_t>(count)) == 0;
}

function_facts look_at(Oid function) {
  return call([&] {
    function_facts facts{};
    HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
    if (!HeapTupleIsValid(tuple)) return facts;
    auto* form = reinterpret_cast<Form_pg_proc>(GETSTRUCT(tuple));
    bool const takes = form->prokind == PROKIND_FUNCTION && has_argument_types(form, argument_types, argument_count);
    facts = {form->proowner, true, takes, form->prorettype == BOOLOID && !form->proretset};
    ReleaseSysCache(tuple);
    return facts;
  });
}

}  // namespace

Oid find_transition(const source& from) {
  as_extension_owner const now;  // the caller needs no right on the schema
  return call([&] {
    List* name = list_make2(makeString(const_cast<char*>(from.transition_schema->data())),
                            makeString(const_cast<char*>(from.transition_name->data())));
    return LookupFuncName(name, argument_count, argument_types, true);
  });
}

bool is_transition_gone(const source& from) { return !OidIsValid(find_transition(from)); }

void check_transition(Oid function, Oid relation_owner) {
  function_facts const facts = look_at(function);
  if (!facts.found) throw error(sqlstate::undefined_function, "the transition function does not exist");
  if (!facts.takes_incident)
    throw error(sqlstate::undefined_function,
                "a transition takes (judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, "
                "evidence jsonb)",
                "It must change the row only if id, run_id and lost_at still match its arguments.");
  if (!facts.answers_boolean)
    throw error(sqlstate::datatype_mismatch, "a transition must return boolean",
                "Return true if the row was changed, and false or null if the verdict is stale.");
  if (facts.owner != relation_owner)
    throw error(sqlstate::insufficient_privilege, "the transition must belong to the owner of the relation",
                "It runs with that owner's privileges.");
}

transition::transition(session& in, const source& from, bool comes_first) : in_(in), comes_first_(comes_first) {
  if (!from.transition_name)
    throw error(sqlstate::not_in_prerequisite_state,
                (message_text<256>() << "the source of kind " << quoted{from.kind} << " has no transition").view(),
                "Settle the claim as resolved, or attach the source with a transition.")
        .named("no_transition");
  resolved_source found{};
  if (std::optional<blindness> const why = resolve(from, found)) throw error(why->sqlstate, why->message);
  owner_ = found.owner;
  function_ = find_transition(from);
  if (!OidIsValid(function_))
    throw error(sqlstate::undefined_function,
                (message_text<512>() << "transition " << *from.transition_schema << "." << *from.transition_name << "("
                                     << transition_types << ") does not exist")
                    .view());
  check_transition(function_, owner_);
  if (std::optional<blindness> const why = refuse_code(from, owner_, ProcedureRelationId, function_))
    throw error(why->sqlstate, why->message);
}

// Called by its OID: whatever took its name since it was checked is not run.
bool transition::call_all(std::span<const judged_incident> incidents, const transition_limits& limits,
                          std::optional<time_limit>& timer) {
  struct before {
    Oid user;
    int context;
    int level;
  };
  FmgrInfo info;
  before const caller = call([&] {
    before mine;
    GetUserIdAndSecContext(&mine.user, &mine.context);
    mine.level = NewGUCNestLevel();
    become_source_owner(owner_);
    if (limits.lock_wait_ms > 0) set_local("lock_timeout", psprintf("%d", limits.lock_wait_ms), GUC_ACTION_LOCAL);
    fmgr_info(function_, &info);
    return mine;
  });
  for (const judged_incident& about : incidents) {
    if (accepted_ > 0 && clock_now() >= limits.until) break;
    // The batch is named after four jobs. Naming it earlier wastes reads, because the rest of a group runs again
    // after each job that is declined or fails. Naming it later is slow, because a text key replans each single read.
    if (accepted_ == 4) name_batch(incidents.subspan(accepted_));
    params with;
    with.text(about.id).text(about.run_id).time(about.lost_at).text(about.verdict);
    if (about.evidence) with.add(*about.evidence);
    else with.null();
    timer.emplace(timeout_ms, limits.total_lock_wait_ms);
    bool const yes = call([&] {
      LOCAL_FCINFO(given, argument_count);
      InitFunctionCallInfoData(*given, &info, info.fn_nargs, DEFAULT_COLLATION_OID, nullptr, nullptr);
      bool any_null = false;
      for (int at = 0; at < info.fn_nargs; ++at) {
        given->args[at].value = with.values()[at];
        given->args[at].isnull = with.nulls()[at] == 'n';
        any_null = any_null || given->args[at].isnull;
      }
      if (info.fn_strict && any_null) return false;
      Datum const answer = FunctionCallInvoke(given);
      return !given->isnull && DatumGetBool(answer);
    });
    timer->disarm();
    if (timer->ran_out()) refuse_overdue(*timer);
    if (!yes) {
      asks_to_wait_ = call([] { return has_reported_outcome("waiting"); });
      return false;
    }
    ++accepted_;
  }
  call([&] {
    discarded_ = has_reported_outcome("discarded");
    AtEOXact_GUC(false, caller.level);  // settings the transition changed
    SetUserIdAndSecContext(caller.user, caller.context);
  });
  return true;
}

void transition::test_constraints_at_once() {
  // In a transaction of the caller, only the caller may make constraints immediate.
  if (!comes_first_) refuse_deferred();
  call([] {
    ConstraintsSetStmt* all = makeNode(ConstraintsSetStmt);
    all->constraints = NIL;
    all->deferred = false;
    AfterTriggerSetState(all);
  });
}

void transition::refuse_deferred() {
  throw error(sqlstate::active_sql_transaction,
              "the transition writes to a table with deferred constraints, in the middle of a transaction",
              "Call it outside a transaction block; or SET CONSTRAINTS ALL IMMEDIATE before it.");
}

void transition::refuse_overdue(const time_limit& timer) {
  if (timer.ran_out_waiting()) throw error(sqlstate::lock_not_available, "the transition waited too long for locks");
  throw error(sqlstate::query_canceled, "the transition took longer than ql3.transition_timeout",
              "Nothing was changed. Check the transition for slow statements and waits for another server.");
}

// The server refuses to fire a deferred trigger in a security-restricted operation.
bool transition::met_deferred_constraint(const ErrorData* raised) noexcept {
  return raised->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE && raised->funcname != nullptr &&
         std::strcmp(raised->funcname, "afterTriggerMarkEvents") == 0;
}

void define_transition_settings() {
  DefineCustomIntVariable("ql3.transition_timeout",
                          "Sets the maximum time for one call of a transition; 0 turns it off.",
                          "A slower call is rolled back, and the job is retried later.", &transition::timeout_ms, 3000,
                          0, INT_MAX, PGC_SUSET, GUC_UNIT_MS, nullptr, nullptr, nullptr);
}

}  // namespace ql3::pg
