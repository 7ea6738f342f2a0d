
-- What needs attention, and why.

CREATE TYPE ql3.job_status AS (
  kind text, id text, state text, worker text, reason text, checked_at timestamptz, run_id text, lost_at timestamptz,
  attempt text, version bigint, needs_force boolean
);
COMMENT ON TYPE ql3.job_status IS 'A row of ql3_jobs';
CREATE FUNCTION ql3.ql3_jobs(kind text, id text DEFAULT NULL, state text DEFAULT NULL, search text DEFAULT NULL,
    max_rows integer DEFAULT NULL, skip_rows integer DEFAULT 0)
  RETURNS SETOF ql3.job_status LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_jobs';
COMMENT ON FUNCTION ql3.ql3_jobs IS
  'Lists the jobs of a source, oldest first, each as alive, unchecked, unknown, dead or parked. search matches part '
  'of the id, worker or reason. Pass attempt to ql3_requeue, and version to ql3_park or ql3_release. Writes nothing';

CREATE TYPE ql3.job_group AS (
  kind text, state text, jobs bigint, worker text, reason text, checked_at timestamptz, example_id text,
  supervised boolean, paused text, unreadable text, capped boolean
);
COMMENT ON TYPE ql3.job_group IS 'A row of ql3_job_groups';
CREATE FUNCTION ql3.ql3_job_groups(kind text DEFAULT NULL)
  RETURNS SETOF ql3.job_group LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_job_groups';
COMMENT ON FUNCTION ql3.ql3_job_groups IS
  'Counts the oldest 250,000 jobs of each kind by state, worker and reason; a group can span several rows. The last '
  'row of a kind has no state and fills the columns from supervised on. Its reason describes an invalid row of the '
  'source, if there is one. Writes nothing';

CREATE TYPE ql3.job_detail AS (id text, details jsonb);
COMMENT ON TYPE ql3.job_detail IS 'A row of ql3_job_details';
CREATE FUNCTION ql3.ql3_job_details(kind text, ids text[], lost_ats timestamptz[] DEFAULT NULL)
  RETURNS SETOF ql3.job_detail LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_job_details';
COMMENT ON FUNCTION ql3.ql3_job_details IS
  'Returns the source''s columns job_kind, task_name, queue, incarnation_host and ql3_advice for up to 128 listed '
  'jobs. With lost_ats from ql3_jobs, it skips jobs that have restarted, and needs no index on id. Writes nothing';

CREATE TYPE ql3.explanation AS (topic text, text text, command text);
COMMENT ON TYPE ql3.explanation IS 'a row of ql3_explain';
CREATE FUNCTION ql3.ql3_explain(kind text, id text)
  RETURNS SETOF ql3.explanation LANGUAGE c STABLE PARALLEL UNSAFE COST 1000 ROWS 10
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_explain';
COMMENT ON FUNCTION ql3.ql3_explain IS
  'Explains the state of a job or dispatch and lists the commands that change it. Works on a standby.';

CREATE TYPE ql3.overdue_check AS (kind text COLLATE "C", host text COLLATE "C", jobs bigint, due_since timestamptz);
COMMENT ON TYPE ql3.overdue_check IS 'A row of ql3_overdue_checks';
CREATE FUNCTION ql3.ql3_overdue_checks()
  RETURNS SETOF ql3.overdue_check LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 10
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_overdue_checks';
COMMENT ON FUNCTION ql3.ql3_overdue_checks IS
  'Counts the jobs whose next check has been due for five minutes, by kind and preferred supervisor. host is NULL '
  'for jobs that name none. Jobs that were never claimed, paused kinds and dispatches are left out.';

CREATE TYPE ql3.recovery_time AS (jobs bigint, median_seconds float8, max_seconds float8);
COMMENT ON TYPE ql3.recovery_time IS 'A row of ql3_recovery_times';
CREATE FUNCTION ql3.ql3_recovery_times(kind text)
  RETURNS SETOF ql3.recovery_time LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_recovery_times';
COMMENT ON FUNCTION ql3.ql3_recovery_times IS
  'The time from the loss of a worker to the requeue of its job, for the last hour within the latest 10,000 history '
  'rows. Returns no row if no recovery was measured';

-- An operator's actions. Each writes an audit event.

CREATE FUNCTION ql3.ql3_requeue(kind text, id text, attempt text, reason text, force boolean DEFAULT false)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_requeue';
COMMENT ON FUNCTION ql3.ql3_requeue IS
  'Runs the transition for the attempt that ql3_jobs showed, and audits it. Returns requeued, discarded if the '
  'transition ended the job instead, or stale if the job has changed. Without force, returns alive if the last check '
  'found the worker alive, and unchecked if there was no check';

CREATE FUNCTION ql3.ql3_park(kind text, id text, version bigint, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_park';
COMMENT ON FUNCTION ql3.ql3_park IS
  'Excludes a job from claims until it is released. The holder of an active claim is fenced. Returns parked or '
  'stale.';

CREATE FUNCTION ql3.ql3_release(kind text, id text, version bigint, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_release';
COMMENT ON FUNCTION ql3.ql3_release IS
  'Makes a parked or waiting job claimable now and resets its failure count. Returns released, or stale if its '
  'version has changed.';

CREATE FUNCTION ql3.ql3_release_page(kinds text[], ids text[], versions bigint[], reason text)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_release_page';
COMMENT ON FUNCTION ql3.ql3_release_page IS
  'Makes several parked or waiting jobs claimable now. Returns released or stale for each, in input order.';

CREATE FUNCTION ql3.ql3_pause(kind text, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_pause';
COMMENT ON FUNCTION ql3.ql3_pause IS
  'Stops claims and conclusions for a kind, or for all attached kinds if kind is NULL. Returns paused or unchanged.';

CREATE FUNCTION ql3.ql3_resume(kind text, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_resume';
COMMENT ON FUNCTION ql3.ql3_resume IS
  'Ends the pause of a kind, or of all kinds if kind is NULL. Returns resumed or unchanged.';

CREATE FUNCTION ql3.ql3_stop_worker(kind text, id text, attempt text, reason text, grace interval DEFAULT NULL,
                                    dry_run boolean DEFAULT false) RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_stop_worker';
COMMENT ON FUNCTION ql3.ql3_stop_worker IS
  'Asks ql3 run to stop the worker of the attempt that ql3_jobs showed, and audits it. The grace period is 25 s by '
  'default. The key result is requested, eligible after a dry run, or the reason for a rejection. The other keys '
  'describe the worker and its other jobs.';

CREATE FUNCTION ql3.ql3_stop_progress(kind text, request uuid) RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_stop_progress';
COMMENT ON FUNCTION ql3.ql3_stop_progress IS
  'Reports on a request of ql3_stop_worker. The key result is requested, stopping or stopped, and finally requeued, '
  'discarded, finished, cancelled or expired.';

CREATE FUNCTION ql3.ql3_start_postponed(kind text, reason text, ids text[] DEFAULT NULL, dry_run boolean DEFAULT false)
  RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_start_postponed';
COMMENT ON FUNCTION ql3.ql3_start_postponed IS
  'Makes the postponed last attempts of a preset due within two minutes, or a single one at once, and audits it. '
  'NULL for ids means all. A call covers at most 1000 jobs, so repeat it until the key moved is 0. The key jobs has '
  'the id, start_at and result of each. The key result is done, or unsupported for a source that postpones nothing.';

CREATE FUNCTION ql3.ql3_import(kind text, ids text[], states text[], failure_counts integer[], reason text)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_import';
COMMENT ON FUNCTION ql3.ql3_import IS
  'Imports the recovery state of jobs from another system. The states are available, retry, manual, claimed and '
  'resolved. Returns imported, known (nothing changed) or not_listed for each job, in input order.';

-- Maintenance.

CREATE FUNCTION ql3.ql3_prune(older_than interval, batch integer DEFAULT 1000)
  RETURNS bigint LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_prune';
COMMENT ON FUNCTION ql3.ql3_prune IS
  'Deletes up to batch rows that ended more than older_than ago. A decided dispatch leaves a tombstone. Repeat the '
  'call until it returns 0.';

-- It runs as the extension's owner, because a role without pg_monitor sees no other session's horizon.
CREATE FUNCTION ql3.ql3_horizon()
  RETURNS TABLE (holder text, name text, role text, since timestamptz, age interval, transactions bigint)
  LANGUAGE sql STABLE PARALLEL RESTRICTED SECURITY DEFINER ROWS 10 SET search_path = pg_catalog, pg_temp AS $$
  SELECT h.holder, h.name, h.role, h.since, clock_timestamp() - h.since, h.transactions::bigint FROM (
    SELECT CASE a.backend_type WHEN 'walsender' THEN 'standby' ELSE 'session' END AS holder,
           format('pid %s, %s', a.pid, coalesce(nullif(a.application_name, ''), a.backend_type)) AS name,
           a.usename::text AS role, a.xact_start AS since,
           greatest(age(a.backend_xmin), age(a.backend_xid)) AS transactions
      FROM pg_stat_activity AS a
     WHERE (a.backend_xmin IS NOT NULL OR a.backend_xid IS NOT NULL) AND a.pid <> pg_backend_pid()
       AND (a.datname = current_database() OR a.backend_type = 'walsender')
    UNION ALL
    SELECT 'prepared transaction', x.gid, x.owner::text, x.prepared, age(x.transaction)
      FROM pg_prepared_xacts AS x WHERE x.database = current_database()
    UNION ALL
    SELECT 'replication slot', s.slot_name::text, NULL, NULL, age(s.xmin)
      FROM pg_replication_slots AS s WHERE s.xmin IS NOT NULL) AS h
  ORDER BY h.transactions DESC, h.since LIMIT 20 $$;
COMMENT ON FUNCTION ql3.ql3_horizon IS
  'Lists the sessions, prepared transactions and replication slots that keep VACUUM from removing dead rows, oldest '
  'first.';

CREATE TYPE ql3.readiness AS (
  check_name text, level text, ok boolean, needed_for text, detail text, remedy text
);
COMMENT ON TYPE ql3.readiness IS 'a row of ql3_ready';
CREATE FUNCTION ql3.ql3_ready()
  RETURNS SETOF ql3.readiness LANGUAGE c STABLE PARALLEL UNSAFE COST 10000 ROWS 40
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_ready';
COMMENT ON FUNCTION ql3.ql3_ready IS
  'Checks the installation and the server settings that ql3''s guarantees depend on. Returns one row per check.';

CREATE TYPE ql3.catalog_line AS (object text, form text);
COMMENT ON TYPE ql3.catalog_line IS 'a row of ql3_catalog_form';
CREATE FUNCTION ql3.ql3_catalog_form(extension text DEFAULT 'ql3')
  RETURNS SETOF ql3.catalog_line LANGUAGE c STABLE PARALLEL UNSAFE COST 10000 ROWS 400
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_catalog_form';
COMMENT ON FUNCTION ql3.ql3_catalog_form IS
  'Describes the catalog of ql3 or ql3_ledger in a form that is the same on every PostgreSQL version. Only the '
  'extension''s owner can call it.';

-- Profiles. 80-privileges.sql lists what each one may use.

CREATE FUNCTION ql3.ql3_grant(role regrole, profile text, kinds text[] DEFAULT NULL)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_grant';
COMMENT ON FUNCTION ql3.ql3_grant IS
  'Grants the runtime, observer, operator or backup profile for the given kinds, or for all kinds if kinds is NULL. '
  'Only the extension''s owner can call it.';

CREATE FUNCTION ql3.ql3_revoke(role regrole, profile text, kinds text[] DEFAULT NULL)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_revoke';
COMMENT ON FUNCTION ql3.ql3_revoke IS
  'Revokes a profile for the given kinds, or entirely if kinds is NULL. Only the extension''s owner can call it.';

-- Every view calls it for each row. A view's functions run as its reader, so every profile includes this one.
CREATE FUNCTION ql3.may_see(kind text)
  RETURNS boolean LANGUAGE c STABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'ql3_may_see';
COMMENT ON FUNCTION ql3.may_see IS
  'Returns whether the caller has a profile for the kind, or for all kinds if kind is NULL.';

-- Test databases.

CREATE FUNCTION ql3.ql3_test_reset() RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_test_reset';
COMMENT ON FUNCTION ql3.ql3_test_reset IS
  'Deletes everything that ql3 has recorded, except sources and profiles. For test databases only.';

CREATE FUNCTION ql3.ql3_test_advance(duration interval) RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_test_advance';
COMMENT ON FUNCTION ql3.ql3_test_advance IS
  'Ages claims, delays, history and dispatch attempts, as if that time had passed. For test databases only.';

CREATE FUNCTION ql3.ql3_test_lose_outcome(request_uid text, item text) RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_test_lose_outcome';
COMMENT ON FUNCTION ql3.ql3_test_lose_outcome IS
  'Erases the outcome of an action and keeps its permit, as if its caller had died during the action. For test '
  'databases only.';
