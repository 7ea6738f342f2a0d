// ql3_requeue: an operator claims one job and concludes it in the same transaction.
#include "pg/operate/job_state.hpp"
#include "pg/recovery/claim_end.hpp"
#include "pg/recovery/conclusion.hpp"
#include "pg/server/own_statement.hpp"
#include "pg/session/audit.hpp"
#include "pg/source/transition.hpp"

namespace ql3::pg {

namespace {

constexpr std::string_view requeue_owner = "operator";
constexpr std::string_view requeue_verdict = "not_running";

// Transitions may copy evidence into the queue's tables, so the operator's reason goes only to the audit log.
constinit statement build_requeue_documents{
    "SELECT evidence, evidence || jsonb_build_object('fate', 'failed'),"
    "       jsonb_build_object('state', $3, 'run_id', $4, 'worker', $5::jsonb)::text,"
    "       jsonb_build_object('state', 'requeued', 'forced', $2)::text,"
    "       jsonb_build_object('state', 'discarded', 'forced', $2)::text"
    "  FROM jsonb_build_object('operator', $1, 'forced', $2, 'summary', 'requeued by operator ' || $1,"
    "         'missing_since', (SELECT extract(epoch FROM CASE state WHEN 'alive' THEN checked_at ELSE changed_at END)"
    "                             FROM ql3.workers WHERE kind = $6 AND worker = $5)) AS evidence",
    TEXTOID,
    BOOLOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID};

struct requeue_request {
  std::string_view kind;
  std::string_view id;
  std::string_view attempt;
  std::string_view reason;
  bool force;
  bool comes_first;
};

class operator_requeue {
 public:
  explicit operator_requeue(const requeue_request& request)
      : request_(request), reader_(job_source(operators, request.kind)) {}

  // The steps are those of a claim: read the job, lock its control row, and read the job again under that lock.
  std::string_view run(session& in) {
    if (reader_.from().paused) refuse_paused(reader_.from());
    if (auto const rejection = examine(read_control(request_.kind, request_.id))) return *rejection;
    transition change(in, reader_.from(), request_.comes_first);
    hold_to_end("ql3_requeue");
    std::optional<locked_control> before;
    HeapTuple const row = lock_or_insert(before);
    if (auto const rejection = examine(before)) {
      if (!before) delete_control(row);
      return *rejection;
    }
    // The new version and token fence a supervisor that holds a claim on the job.
    std::int64_t const version = version_after(status_.version);
    update_claimed(row, request_.kind, job_.row, stamp(), version, 0);
    apply(change, {request_.kind, request_.id, requeue_owner, token_.digest, version});
    return change.has_discarded() ? "discarded" : "requeued";
  }

 private:
  // Reads the job, and returns why it must not be requeued.
  std::optional<std::string_view> examine(const std::optional<locked_control>& control) {
    std::optional<listed_job> const job = read_listed_job(reader_, request_.id);
    if (!job) return "stale";
    job_ = *job;
    status_ = job_classifier(request_.kind).classify(job_, control);
    if (attempt_key(job_, status_) != request_.attempt) return "stale";
    // A source on another server can list an attempt for a moment after its transition. If it still does after a
    // minute, that server has declined the transition, as it does for a job that waits for its turn.
    if (control && control->is_incident_of(job_.row) && control->control.st == state::resolved &&
        control->ended_result == to_text(concluded_as::applied) &&
        clock_now() < later(control->observed_at, one_minute))
      return "stale";
    if (status_.last_check.needs_force() && !request_.force) return name_of(status_.last_check.result);
    return std::nullopt;
  }

  HeapTuple lock_or_insert(std::optional<locked_control>& before) {
    if (lock_wanted({request_.kind, request_.id}, before, [](const locked_control&) { return true; }))
      return before->row;
    if (!insert_claimed(request_.kind, {&job_.row}, stamp(), version_after(0))[0])
      throw error("55P03", "another session is claiming this job", "Try again.");
    return inserted_row(request_.kind, request_.id);
  }

  claim_stamp stamp() const {
    instant const now = clock_now();
    return {requeue_owner, token_.digest, statement_time(), now, first_expiry(now, lease_max), transaction_mark(true)};
  }

  std::int64_t version_after(std::int64_t previous) const {
    std::optional<std::int64_t> const next = next_version(previous, current_floor(request_.kind), live_timeline());
    if (!next) throw error(sqlstate::program_limit_exceeded, "no version is left for this job", "See ql3.ql3_ready().");
    return *next;
  }

  void apply(transition& change, const claim_name& claim) {
    params values;
    values.text(acting_user()).boolean(request_.force).text(name_of(status_.shown));
    rows const documents = build_requeue_documents.run(values.text(job_.row.run_id).text(job_.worker).text(claim.kind));
    evidence_given evidence = read_evidence(documents.datum(0, 1, JSONBOID));
    if (!change.run_one({claim.id, job_.row.run_id, job_.row.lost_at, requeue_verdict, evidence.whole}))
      throw error(sqlstate::not_in_prerequisite_state, "the transition declined to requeue the job",
                  "Nothing was changed. The job may have just finished or restarted.");
    if (change.has_discarded()) evidence = read_evidence(documents.datum(0, 2, JSONBOID));
    locked_control const row = still_held(claim);
    unsigned char digest[digest_size];
    conclusion_of(claim, requeue_verdict, evidence).digest(digest);
    judgement_page history(1);
    conclude_claim({&row, &reader_.from(), listing_of(row, &reader_.from()), clock_now()},
                   {requeue_verdict, evidence.kept, concluded_as::applied, {}}, digest, history);
    history.write();
    audit({"requeue", claim.kind, claim.id, request_.reason, documents.text(0, 3),
           documents.text(0, change.has_discarded() ? 5 : 4)});
  }

  requeue_request request_;
  source_reader reader_;
  token token_ = random_token();
  listed_job job_{};
  job_status status_{};
};

Datum sql_requeue(FunctionCallInfo fcinfo) {
  require_writable("ql3_requeue");
  require_read_committed("ql3_requeue");
  arguments const given(fcinfo);
  requeue_request const request{given.kind(0),
                                given.id(1),
                                given.text(2, "attempt"),
                                given.reason(3),
                                given.boolean(4, "force"),
                                is_first_of_its_transaction()};
  return text_datum(in_session([&](session& in) { return operator_requeue(request).run(in); }));
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_requeue, ql3::pg::sql_requeue)
