
-- On call: one state for each job, and the operator's requeue ------------------------------------------------------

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
  'Lists the jobs of a source, oldest first, each as alive, unchecked, unknown, dead or parked. search matches part of the '
  'id, worker or reason. Pass attempt to ql3_requeue, and version to ql3_park or ql3_release. Writes nothing';

CREATE TYPE ql3.job_group AS (
  kind text, state text, jobs bigint, worker text, reason text, checked_at timestamptz, example_id text,
  supervised boolean, paused text, unreadable text, capped boolean
);
COMMENT ON TYPE ql3.job_group IS 'A row of ql3_job_groups';
CREATE FUNCTION ql3.ql3_job_groups(kind text DEFAULT NULL)
  RETURNS SETOF ql3.job_group LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_job_groups';
COMMENT ON FUNCTION ql3.ql3_job_groups IS
  'Counts the oldest 250,000 jobs of each kind by state, worker and reason; a group can span several rows. The last row of '
  'a kind has no state and fills the columns from supervised on. Writes nothing';

CREATE VIEW ql3.job_counts WITH (security_barrier) AS
  SELECT g.kind, s.state,
         CASE WHEN max(g.unreadable) IS NULL THEN coalesce(sum(g.jobs) FILTER (WHERE g.state = s.state), 0)::bigint END AS jobs,
         bool_or(g.capped) AS capped, bool_or(g.supervised) AS supervised,
         min(g.checked_at) FILTER (WHERE g.state = s.state) AS oldest_check
    FROM ql3.ql3_job_groups() AS g
   CROSS JOIN (VALUES ('alive'), ('unchecked'), ('unknown'), ('dead'), ('parked')) AS s (state)
   GROUP BY g.kind, s.state;
COMMENT ON VIEW ql3.job_counts IS 'The number of jobs of each kind in each state; NULL if the source is unreadable';

CREATE FUNCTION ql3.ql3_requeue(kind text, id text, attempt text, reason text, force boolean DEFAULT false)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_requeue';
COMMENT ON FUNCTION ql3.ql3_requeue IS
  'Runs the transition for the attempt that ql3_jobs showed, and audits it. Returns requeued, or stale if the job has '
  'changed. Without force, returns alive if the last check found the worker alive, and unchecked if there was no check';

CREATE TYPE ql3.dispatch_status AS (
  attempt uuid, request_uid text, item text, standing text, state text, action text, arguments text, writer text,
  writer_outcome text, judged_outcome text, override_outcome text, detail text, claimed_at timestamptz
);
COMMENT ON TYPE ql3.dispatch_status IS 'A row of ql3_find_dispatches';
CREATE FUNCTION ql3.ql3_find_dispatches(search text)
  RETURNS SETOF ql3.dispatch_status LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 4
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_find_dispatches';
COMMENT ON FUNCTION ql3.ql3_find_dispatches IS
  'Returns up to 100 dispatch attempts with this UUID or request uid, undecided ones first. arguments is NULL without the '
  'observer or runtime profile';

CREATE TYPE ql3.recovery_time AS (jobs bigint, median_seconds float8, max_seconds float8);
COMMENT ON TYPE ql3.recovery_time IS 'A row of ql3_recovery_times';
CREATE FUNCTION ql3.ql3_recovery_times(kind text)
  RETURNS SETOF ql3.recovery_time LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_recovery_times';
COMMENT ON FUNCTION ql3.ql3_recovery_times IS
  'The time from the loss of a worker to the requeue of its job, for the last hour within the latest 10,000 history rows. '
  'Returns no row if no recovery was measured';

CREATE TYPE ql3.worker_last_alive AS (worker text, alive_at timestamptz);
COMMENT ON TYPE ql3.worker_last_alive IS 'A row of ql3_last_alive';
CREATE FUNCTION ql3.ql3_last_alive(kind text)
  RETURNS SETOF ql3.worker_last_alive LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_last_alive';
COMMENT ON FUNCTION ql3.ql3_last_alive IS
  'For each row of ql3.workers, the last check if it found the worker alive, and otherwise when the result changed. '
  'A starting supervisor reads this, so that the time to recovery includes its own downtime';

CREATE VIEW ql3.job_kinds WITH (security_barrier) AS
  SELECT s.kind FROM ql3.recovery_sources AS s WHERE s.attached AND s.kind <> 'dispatch' AND ql3.may_see(s.kind);
COMMENT ON VIEW ql3.job_kinds IS 'The attached kinds of jobs that the caller may see';
