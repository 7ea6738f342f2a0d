
-- Recovery: a supervisor claims jobs, checks their workers outside any transaction, and settles each claim.

CREATE TYPE ql3.claimed_target AS (
  kind text, id text, run_id text, status text, created_at timestamptz, lost_at timestamptz, observed_at timestamptz,
  owner text, token uuid, version bigint, expires_at timestamptz, lease_left interval, failure_count integer,
  source jsonb
);
COMMENT ON TYPE ql3.claimed_target IS 'a row of ql3_claim';
CREATE FUNCTION ql3.ql3_claim(owner text, page_size integer DEFAULT 16, lease interval DEFAULT '30 s',
    token uuid DEFAULT NULL, kinds text[] DEFAULT NULL)
  RETURNS SETOF ql3.claimed_target LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_claim';
COMMENT ON FUNCTION ql3.ql3_claim IS
  'Claims up to page_size jobs for the duration of the lease. New jobs are taken in the order of lost_at, and jobs '
  'that are due again in the order of their due times. Both share each batch. If kinds is NULL, it covers every kind '
  'granted to the caller. Pass a token to make the call safe to repeat: a repeat returns the claims still held and '
  'takes no new ones. An empty result means that nothing is claimable now. A claim that found nothing leaves its '
  'token unused, so its repeat can claim jobs. An unreadable source raises a WARNING.';

CREATE FUNCTION ql3.ql3_settle(kind text, id text, owner text, token uuid, version bigint, disposition text,
    delay interval DEFAULT NULL, note text DEFAULT NULL)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle';
COMMENT ON FUNCTION ql3.ql3_settle IS
  'Ends a claim. The disposition is a probe''s verdict: running (check again later), unknown (count a failure, and '
  'check again with backoff) or not_running (call the transition). The verdicts running and unknown return settled. '
  'not_running returns concluded if the transition has changed the job. It returns failed or no_transition if the '
  'transition raised an error, timed out or is missing, which counts a failure. It returns later (a row was locked), '
  'paused or blind (the source is unreadable) without counting one. After these five results, the job is retried. '
  'Any verdict can return stale (the job has changed since the claim, or the transition declined), parked (the job '
  'has reached max_failures) or fenced (the claim is no longer yours, and nothing changed). Every result but fenced '
  'ends the claim. Three more dispositions never call the transition, and return settled or fenced: resolved (done, '
  'unless the source still lists the job or lists it again), retry (count a failure, and check again after delay) '
  'and manual (park the job until an operator releases it).';

CREATE TYPE ql3.observed_target AS (
  kind text, id text, run_id text, status text, created_at timestamptz, lost_at timestamptz, observed_at timestamptz,
  state text, owner text, version bigint, expires_at timestamptz, next_claim_at timestamptz, failure_count integer,
  source jsonb, claimable boolean, has_more boolean, detail text
);
COMMENT ON TYPE ql3.observed_target IS 'a row of ql3_observe';
CREATE FUNCTION ql3.ql3_observe(page_size integer DEFAULT 16, kinds text[] DEFAULT NULL)
  RETURNS SETOF ql3.observed_target LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_observe';
COMMENT ON FUNCTION ql3.ql3_observe IS
  'Lists the jobs in the sources, oldest first, and whether each is claimable. The state blind marks an unreadable '
  'source, or one with an invalid row. It is read-only and works on a standby. On a primary, an empty result means '
  'that no source lists a job.';

-- The other ways to keep or end one claim.

CREATE FUNCTION ql3.ql3_renew(kind text, id text, owner text, token uuid, version bigint,
    lease interval DEFAULT '30 s')
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_renew';
COMMENT ON FUNCTION ql3.ql3_renew IS
  'Renews a claim, at most until max_hold. Returns renewed, fenced, or stale if the incident has ended. Renew after '
  'each third of the lease.';

CREATE FUNCTION ql3.ql3_conclude(kind text, id text, owner text, token uuid, version bigint, verdict text,
    evidence jsonb DEFAULT NULL)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_conclude';
COMMENT ON FUNCTION ql3.ql3_conclude IS
  'Calls the source''s transition for the claimed incident and ends the claim, in one transaction. Returns '
  'concluded, fenced, or stale if the incident has ended or the transition declined. For a dispatch, every verdict '
  'but succeeded is also stale before its check_at, or if ql3 dispatch left its program running. If the transition '
  'raises an error, nothing changes.';

CREATE TYPE ql3.incident AS (run_id text, lost_at timestamptz);
COMMENT ON TYPE ql3.incident IS 'A row of ql3_require_fence: the run of a job that a claim refers to.';
CREATE FUNCTION ql3.ql3_require_fence(kind text, id text, owner text, token uuid, version bigint)
  RETURNS SETOF ql3.incident LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_require_fence';
COMMENT ON FUNCTION ql3.ql3_require_fence IS
  'Protects a change in the caller''s transaction. Raises an error if the claim is not held or its incident has '
  'ended. Otherwise it locks the claim until the transaction ends. Call it in the FROM clause of your UPDATE, and '
  'compare run_id and lost_at there.';

CREATE TYPE ql3.observed_control AS (
  state text, owner text, version bigint, expires_at timestamptz, next_claim_at timestamptz, failure_count integer,
  listed boolean, held boolean
);
COMMENT ON TYPE ql3.observed_control IS 'the row of ql3_observe_one';
CREATE FUNCTION ql3.ql3_observe_one(kind text, id text, token uuid DEFAULT NULL)
  RETURNS SETOF ql3.observed_control LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_observe_one';
COMMENT ON FUNCTION ql3.ql3_observe_one IS
  'Returns the state of one job. After a lost response, held shows whether the token holds the claim.';

-- The same for a batch.

CREATE TYPE ql3.target_result AS (ordinal integer, kind text, id text, result text);
COMMENT ON TYPE ql3.target_result IS 'The result for one input position of a batch function.';

CREATE FUNCTION ql3.ql3_renew_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    lease interval DEFAULT '30 s')
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_renew_page';
COMMENT ON FUNCTION ql3.ql3_renew_page IS
  'Renews several claims of one batch. Returns renewed, fenced or stale for each, in input order.';

CREATE FUNCTION ql3.ql3_conclude_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    verdicts text[], evidences jsonb[] DEFAULT NULL)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_conclude_page';
COMMENT ON FUNCTION ql3.ql3_conclude_page IS
  'Concludes several claims of one batch independently, in one commit. Returns concluded, stale, fenced or failed '
  '(the transition raised an error and will be retried) for each. With later, paused, blind (unreadable source) or '
  'no_transition, nothing changed and the claim is still held. Repeat the call for the jobs that returned later.';

CREATE FUNCTION ql3.ql3_give_back(owner text, token uuid, kinds text[], ids text[], versions bigint[])
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_give_back';
COMMENT ON FUNCTION ql3.ql3_give_back IS
  'Releases claims on jobs that were not checked. They are claimable at once, and no failure is counted. Returns '
  'released or fenced for each.';

-- Dumps grant ql3_settle_page by its exact signature, with eight arguments or with nine. Both must exist, and defaults
-- on the longer one would make calls ambiguous. The overload whose owner is varchar therefore takes the calls that name
-- next_owners and omit delays or notes, so overload resolution never ends in a tie. All three are the same C function.
CREATE FUNCTION ql3.ql3_settle_page(owner varchar, token uuid, kinds text[], ids text[], versions bigint[],
    dispositions text[], delays interval[] DEFAULT NULL, notes text[] DEFAULT NULL, next_owners text[] DEFAULT NULL)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle_page';
COMMENT ON FUNCTION ql3.ql3_settle_page(varchar, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Ends several claims of one batch as ql3_settle does, in one commit. Returns a result for each, in input order. '
  'For a verdict or a retry, next_owners can name the supervisor that checks the job next: an owner, or its part '
  'before a colon, such as a host. Other supervisors may claim the job 10 s after it is due, or up to five minutes '
  'after a repeated, unanswered handover. An unknown that names another supervisor is a handover, and never counts a '
  'failure. A retry that names a supervisor counts one only when another claims the job, and never with the note '
  'running.';

CREATE FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    dispositions text[], delays interval[] DEFAULT NULL, notes text[] DEFAULT NULL)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle_page';
COMMENT ON FUNCTION ql3.ql3_settle_page(text, uuid, text[], text[], bigint[], text[], interval[], text[]) IS
  'Compatibility overload of ql3_settle_page.';

CREATE FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    dispositions text[], delays interval[], notes text[], next_owners text[])
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle_page';
COMMENT ON FUNCTION ql3.ql3_settle_page(text, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Compatibility overload of ql3_settle_page.';

-- Sources: where the jobs come from.

CREATE FUNCTION ql3.ql3_attach_source(kind text, relation regclass, transition regprocedure DEFAULT NULL,
    max_failures integer DEFAULT NULL, max_hold interval DEFAULT '1 h', allow_slow boolean DEFAULT false)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_attach_source';
COMMENT ON FUNCTION ql3.ql3_attach_source IS
  'Registers a view or table as the source of a kind. The caller must own the relation and the transition. A job is '
  'parked after max_failures failures. max_hold limits how long one claim can be renewed. NULL disables either '
  'limit. allow_slow accepts a relation without an index on lost_at, which every claim then reads in full. To change '
  'a source, detach it and attach it again in one transaction.';

CREATE FUNCTION ql3.ql3_detach_source(kind text)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_detach_source';
COMMENT ON FUNCTION ql3.ql3_detach_source IS
  'Unregisters a source. The state of its jobs is kept, so attaching it again never reuses a version.';

CREATE TYPE ql3.attached_kind AS (kind text, names_workers boolean);
COMMENT ON TYPE ql3.attached_kind IS 'A row of ql3_kinds';
CREATE FUNCTION ql3.ql3_kinds()
  RETURNS SETOF ql3.attached_kind LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 4
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_kinds';
COMMENT ON FUNCTION ql3.ql3_kinds IS
  'The attached kinds that the caller may claim. names_workers is true for a preset, and for a source that has the '
  'column worker_name or incarnation_state';

CREATE FUNCTION ql3.ql3_run_as_owner(relation regclass, statements text)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_run_as_owner';
COMMENT ON FUNCTION ql3.ql3_run_as_owner IS
  'Runs SQL as the relation''s owner, for presets, and writes an audit event. The caller must be allowed to SET ROLE '
  'to the owner. Triggers and functions that the SQL invokes cannot regain the caller''s privileges. Temporary '
  'objects, SET ROLE and deferred triggers are rejected.';

-- Surveys: a supervisor watches workers, and claims only the jobs of dead ones.

CREATE TYPE ql3.surveyed_worker AS (
  worker text, jobs bigint, first_started_at timestamptz, last_started_at timestamptz, next_lost_at timestamptz, next_id text
);
COMMENT ON TYPE ql3.surveyed_worker IS 'A row of ql3_survey';
CREATE FUNCTION ql3.ql3_survey(kind text, after_lost_at timestamptz DEFAULT NULL, after_id text DEFAULT NULL,
    batch integer DEFAULT 10000)
  RETURNS SETOF ql3.surveyed_worker LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_survey';
COMMENT ON FUNCTION ql3.ql3_survey IS
  'Reads up to batch jobs (at most 20,000) and returns one row per worker, whose identity columns are given as JSON '
  'text. If the batch was full, one row has next_lost_at and next_id: pass them to continue. Writes nothing';

CREATE TYPE ql3.surveyed_job AS (worker text, id text, lost_at timestamptz, started_at timestamptz, claim text);
COMMENT ON TYPE ql3.surveyed_job IS 'A row of ql3_survey_jobs';
CREATE FUNCTION ql3.ql3_survey_jobs(kind text, after_lost_at timestamptz DEFAULT NULL, after_id text DEFAULT NULL,
    batch integer DEFAULT 10000, workers text[] DEFAULT NULL)
  RETURNS SETOF ql3.surveyed_job LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_survey_jobs';
COMMENT ON FUNCTION ql3.ql3_survey_jobs IS
  'Returns the jobs of these workers (NULL: all) within one batch of ql3_survey. claim tells whether ql3_claim_jobs '
  'would take the job: now, early (only as an urgent job) or no. Writes nothing';

CREATE FUNCTION ql3.ql3_claim_jobs(owner text, page_size integer, lease interval, token uuid, kinds text[],
    surveyed_kinds text[], job_kinds text[], ids text[], lost_ats timestamptz[], urgent integer DEFAULT 0)
  RETURNS SETOF ql3.claimed_target LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_claim_jobs';
COMMENT ON FUNCTION ql3.ql3_claim_jobs IS
  'Like ql3_claim, but takes the named jobs first, and of surveyed_kinds only those and jobs that are due again. The '
  'first "urgent" named jobs have new evidence: they do not wait for a retry whose note begins with running or '
  'unknown. Pass NULL for no surveyed kinds or no named jobs';

CREATE TYPE ql3.supervisor_place AS (place text);
COMMENT ON TYPE ql3.supervisor_place IS 'A row of ql3_heartbeat';
CREATE FUNCTION ql3.ql3_heartbeat(owner text, kind text, probe text, place text DEFAULT NULL, stopped boolean DEFAULT false)
  RETURNS SETOF ql3.supervisor_place LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 4
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_heartbeat';
COMMENT ON FUNCTION ql3.ql3_heartbeat IS
  'Records that a supervisor runs; call it every 5 seconds. If place is given, returns the places of all supervisors '
  'of the kind that may still be running';

CREATE FUNCTION ql3.ql3_report_workers(owner text, kind text, valid_seconds integer, workers text[], states text[],
    reasons text[], alive_afters timestamptz[], alive_befores timestamptz[])
  RETURNS boolean LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_report_workers';
COMMENT ON FUNCTION ql3.ql3_report_workers IS
  'Replaces a supervisor''s results in ql3.workers (at most 20,000), writing only what changed. Returns false, and '
  'changes nothing, before the supervisor''s first heartbeat or while another report is in progress';

CREATE TYPE ql3.worker_last_alive AS (worker text, alive_at timestamptz);
COMMENT ON TYPE ql3.worker_last_alive IS 'A row of ql3_last_alive';
CREATE FUNCTION ql3.ql3_last_alive(kind text)
  RETURNS SETOF ql3.worker_last_alive LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_last_alive';
COMMENT ON FUNCTION ql3.ql3_last_alive IS
  'For each row of ql3.workers, the last check if it found the worker alive, and otherwise when the result changed. '
  'A starting supervisor reads this, so that the time to recovery includes its own downtime';

CREATE TYPE ql3.sighting AS (name text, place text, facts text);
COMMENT ON TYPE ql3.sighting IS 'A row of ql3_sightings';
CREATE FUNCTION ql3.ql3_sightings(kind text, names text[])
  RETURNS SETOF ql3.sighting LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_sightings';
COMMENT ON FUNCTION ql3.ql3_sightings IS 'The stored sightings under these names (at most 20,000), oldest first';

CREATE FUNCTION ql3.ql3_record_sightings(kind text, names text[], places text[], facts text[], used_names text[] DEFAULT '{}')
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_record_sightings';
COMMENT ON FUNCTION ql3.ql3_record_sightings IS
  'Stores sightings, marks those under used_names as still needed, and prunes those that were not needed for a week. '
  'A name keeps its latest 256 places';

CREATE FUNCTION ql3.ql3_stop_overdue(kind text) RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_stop_overdue';
COMMENT ON FUNCTION ql3.ql3_stop_overdue IS
  'Requests at most one stop for a job that has overrun the --max-runtime of its kind, and audits it. Returns NULL '
  'if no stop is due or the kind is paused. With --restart-stalled it also checks for stalls, and then the key '
  'result is watching or restarted.';
