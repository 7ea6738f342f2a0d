
CREATE FUNCTION ql3.ql3_stop_worker(kind text, id text, attempt text, reason text, grace interval DEFAULT NULL,
                                    dry_run boolean DEFAULT false) RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS '$libdir/ql3', 'ql3_stop_worker';
COMMENT ON FUNCTION ql3.ql3_stop_worker IS 'Asks ql3 run to stop the worker of the attempt that ql3_jobs showed, and audits it. The grace period is 25 s by default. The key result is requested, eligible after a dry run, or the reason for a rejection. The other keys describe the worker and its other jobs.';

CREATE FUNCTION ql3.ql3_stop_progress(kind text, request uuid) RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS '$libdir/ql3', 'ql3_stop_progress';
COMMENT ON FUNCTION ql3.ql3_stop_progress IS 'Reports on a request of ql3_stop_worker. The key result is requested, stopping or stopped, and finally requeued, discarded, finished, cancelled or expired.';

CREATE FUNCTION ql3.ql3_stop_overdue(kind text) RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS '$libdir/ql3', 'ql3_stop_overdue';
COMMENT ON FUNCTION ql3.ql3_stop_overdue IS 'Requests at most one stop for a job that has overrun the --max-runtime of its kind, and audits it. Returns NULL if no stop is due or the kind is paused.';

COMMENT ON FUNCTION ql3.ql3_requeue IS 'Runs the transition for the attempt that ql3_jobs showed, and audits it. Returns requeued, discarded if the transition ended the job instead, or stale if the job has changed. Without force, returns alive if the last check found the worker alive, and unchecked if there was no check';
