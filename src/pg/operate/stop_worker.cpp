// Requests to stop a worker, and to start postponed jobs. The source's own functions carry them out (stops.sql and
// postponed.sql in queues/common). This file decides who may call them, applies pauses and parks, and writes the audit
// event.
#include "pg/operate/job_state.hpp"
#include "pg/server/extension.hpp"
#include "pg/session/audit.hpp"
#include "pg/session/session.hpp"
#include "pg/source/transition.hpp"

extern "C" {
#include "parser/parse_func.h"
}

namespace ql3::pg {

namespace {

constinit statement build_stop_call{
    "SELECT jsonb_build_object('action', $1, 'id', $2, 'run_id', $3, 'lost_at', $4,"
    "                          'grace', extract(epoch FROM $5) || ' seconds')",
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TIMESTAMPTZOID,
    INTERVALOID};

constinit statement build_progress_call{"SELECT jsonb_build_object('action', 'progress', 'request', $1)", UUIDOID};

constinit statement build_overdue_call{"SELECT jsonb_build_object('action', 'overdue', 'audits_restarts', true)"};

constinit statement list_overdue_jobs{
    "SELECT job ->> 'id', job || jsonb_build_object('action', 'automatic') FROM jsonb_array_elements($1) AS job",
    JSONBOID};

// $1 is the call, and $2 its reply.
constinit statement describe_stop{
    "SELECT ($2 || jsonb_build_object('id', $1 -> 'id'))::text, coalesce($2 ->> 'result', ''),"
    "       jsonb_build_object('run_id', $1 -> 'run_id')::text, ($2 - '{result,other_jobs,others_fail}'::text[])::text",
    JSONBOID, JSONBOID};

constinit statement build_start_call{"SELECT jsonb_build_object('dry_run', $1, 'ids', $2)", BOOLOID, TEXTARRAYOID};

// $1 is the reply. The last column is NULL unless it has moved a job.
constinit statement describe_start{
    "SELECT $1::text, CASE jsonb_array_length($1 -> 'jobs') WHEN 1 THEN $1 #>> '{jobs,0,id}' END,"
    "       CASE WHEN ($1 ->> 'moved')::bigint > 0 THEN jsonb_build_object('moved', $1 -> 'moved')::text END",
    JSONBOID};

// The function TRANSITION_stop(jsonb) or TRANSITION_start(jsonb) of a source, which runs as the source's owner.
class source_function {
 public:
  source_function(session& in, const source& from, const char* suffix) : in_(in), kind_(from.kind) {
    if (!from.transition_schema || !from.transition_name) return;
    function_ = look_up(*from.transition_schema, *from.transition_name, suffix);
    if (!exists()) return;
    resolved_source found{};
    if (std::optional<blindness> const why = resolve(from, found)) throw error(why->sqlstate, why->message);
    owner_ = found.owner;
    // Other roles may be able to create a function of that name.
    if (!is_owners_function()) function_ = InvalidOid;
    else if (std::optional<blindness> const why = refuse_code(from, owner_, ProcedureRelationId, function_))
      throw error(why->sqlstate, why->message);
  }

  bool exists() const { return OidIsValid(function_); }

  // Called by its OID, like a transition.
  Datum run(Datum argument) {
    in_.unpin();
    pending_triggers_stay const others;
    Datum const reply = call([&] {
      Oid user = InvalidOid;
      int context = 0;
      GetUserIdAndSecContext(&user, &context);
      int const level = NewGUCNestLevel();
      become_source_owner(owner_);
      Datum const result = OidFunctionCall1Coll(function_, DEFAULT_COLLATION_OID, argument);
      AtEOXact_GUC(false, level);
      SetUserIdAndSecContext(user, context);
      return result;
    });
    in_.pin();
    return reply;
  }

  struct outcome {
    std::string_view json;
    bool requested;
  };

  // Audits the call if it has stored a request or reports a restart. A call without a job only reports progress.
  outcome submit(Datum argument, std::optional<std::string_view> id, std::optional<std::string_view> reason) {
    rows const reply = describe_stop.run(params().add(argument).add(run(argument)));
    std::string_view const result = keep_text(reply.text(0, 2));
    if (id && result == "requested") {
      audit({"stop_worker", kind_, id, reason, reply.text(0, 3), reply.text(0, 4)});
    } else if (id && result == "restarted") {
      audit({"restart_worker", kind_, std::nullopt, "it took no due job within --restart-stalled", std::nullopt,
             reply.text(0, 4)});
    }
    return {keep_text(reply.text(0, 1)), result == "requested"};
  }

 private:
  static Oid look_up(std::string_view schema, std::string_view transition_name, const char* suffix) {
    as_extension_owner const now;  // the caller needs no privilege on the schema
    return call([&] {
      Oid const argument = JSONBOID;
      List* name =
          list_make2(makeString(pnstrdup(schema.data(), schema.size())),
                     makeString(psprintf("%s_%s", pnstrdup(transition_name.data(), transition_name.size()), suffix)));
      return LookupFuncName(name, 1, &argument, true);
    });
  }

  bool is_owners_function() const {
    return call([&] {
      HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function_));
      if (!HeapTupleIsValid(tuple)) return false;
      const auto* form = reinterpret_cast<Form_pg_proc>(GETSTRUCT(tuple));
      bool const fits = form->proowner == owner_ && form->prokind == PROKIND_FUNCTION && form->prorettype == JSONBOID &&
                        !form->proretset;
      ReleaseSysCache(tuple);
      return fits;
    });
  }

  session& in_;
  std::string_view kind_;
  Oid function_ = InvalidOid;
  Oid owner_ = InvalidOid;
};

constexpr std::string_view stop_unsupported = R"({"result": "unsupported"})";

Datum sql_stop_worker(FunctionCallInfo fcinfo) {
  require_writable("ql3_stop_worker");
  require_read_committed("ql3_stop_worker");
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  std::string_view const id = given.id(1);
  std::string_view const attempt = given.text(2, "attempt");
  std::string_view const reason = given.reason(3);
  std::string_view const action = given.boolean(5, "dry_run") ? "check" : "request";
  return text_datum(in_session([&](session& in) -> std::string_view {
    source_reader reader(job_source(operators, kind));
    // In both cases, no supervisor would requeue the job after the stop.
    if (reader.from().paused) refuse_paused(reader.from());
    std::optional<listed_job> const job = read_listed_job(reader, id);
    if (!job) return R"({"result": "stale"})";
    job_status const status = job_classifier(kind).classify(*job);
    if (attempt_key(*job, status) != attempt) return R"({"result": "stale"})";
    if (status.shown == job_state::parked) return R"({"result": "parked"})";

    source_function function(in, reader.from(), "stop");
    if (!function.exists()) return stop_unsupported;
    params values;
    values.text(action).text(id).text(job->row.run_id).time(job->row.lost_at);
    rows const built =
        build_stop_call.run(given.is_null(4) ? values.null() : values.add(given.datum(4, "grace", INTERVALOID)));
    return function.submit(built.datum(0, 1, JSONBOID), id, reason).json;
  }));
}

Datum sql_stop_progress(FunctionCallInfo fcinfo) {
  require_writable("ql3_stop_progress");
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  Datum const request = given.datum(1, "request", UUIDOID);
  return text_datum(in_session([&](session& in) -> std::string_view {
    source_function function(in, job_source(operators, kind), "stop");
    if (!function.exists()) return stop_unsupported;
    rows const built = build_progress_call.run(params().add(request));
    return function.submit(built.datum(0, 1, JSONBOID), std::nullopt, std::nullopt).json;
  }));
}

// The caller chooses neither the job nor the limit, so the runtime profile is enough.
std::optional<std::string_view> stop_overdue_job(session& in, std::string_view kind) {
  source const from = job_source(runtime, kind);
  if (from.paused) return std::nullopt;
  source_function function(in, from, "stop");
  if (!function.exists()) return std::nullopt;
  rows const built = build_overdue_call.run(params());
  rows const overdue = list_overdue_jobs.run(params().add(function.run(built.datum(0, 1, JSONBOID))));
  for (int at = 0; at < overdue.size(); ++at) {
    std::string_view const id = overdue.text(at, 1);
    std::optional<locked_control> const control = read_control(kind, id);
    if (control && control->control.st == state::manual) continue;
    auto const reply = function.submit(overdue.datum(at, 2, JSONBOID), id, "the job has overrun --max-runtime");
    // The entry without an ID is the check of --restart-stalled.
    return reply.requested || id.empty() ? std::optional(reply.json) : std::nullopt;
  }
  return std::nullopt;
}

Datum sql_stop_overdue(FunctionCallInfo fcinfo) {
  require_writable("ql3_stop_overdue");
  require_read_committed("ql3_stop_overdue");
  std::string_view const kind = arguments(fcinfo).kind(0);
  std::optional<std::string_view> const reply = in_session([&](session& in) { return stop_overdue_job(in, kind); });
  fcinfo->isnull = !reply;
  return reply ? text_datum(*reply) : Datum(0);
}

Datum sql_start_postponed(FunctionCallInfo fcinfo) {
  require_writable("ql3_start_postponed");
  require_read_committed("ql3_start_postponed");
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  std::string_view const reason = given.reason(1);
  if (!given.is_null(2)) given.texts(2, "ids");  // only checks them
  bool const dry_run = given.boolean(3, "dry_run");
  return text_datum(in_session([&](session& in) -> std::string_view {
    source const from = job_source(operators, kind);
    if (from.paused) refuse_paused(from);
    source_function function(in, from, "start");
    if (!function.exists()) return stop_unsupported;
    params values;
    values.add(BoolGetDatum(dry_run));
    rows const built =
        build_start_call.run(given.is_null(2) ? values.null() : values.add(given.datum(2, "ids", TEXTARRAYOID)));
    rows const reply = describe_start.run(params().add(function.run(built.datum(0, 1, JSONBOID))));
    if (std::optional<std::string_view> const after = reply.maybe_text(0, 3))
      audit({"start_postponed", kind, reply.maybe_text(0, 2), reason, std::nullopt, after});
    return keep_text(reply.text(0, 1));
  }));
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_stop_worker, ql3::pg::sql_stop_worker)
QL3_FUNCTION(ql3_stop_progress, ql3::pg::sql_stop_progress)
QL3_FUNCTION(ql3_stop_overdue, ql3::pg::sql_stop_overdue)
QL3_FUNCTION(ql3_start_postponed, ql3::pg::sql_start_postponed)
