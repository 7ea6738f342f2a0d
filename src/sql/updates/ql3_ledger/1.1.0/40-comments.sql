
-- Descriptions of the functions and views that applications use.

COMMENT ON FUNCTION ql3_ledger.create_run IS 'Creates a pending run. Returns created or exists. Errors: 22004, 22023.';
COMMENT ON FUNCTION ql3_ledger.start_attempt IS
  'Opens the next attempt of a pending run. Returns started (also on a repeat), busy or ended. The worker must not '
  'execute anything until pass_start_barrier returns passed. Errors: 22004, 22023, P0002.';
COMMENT ON FUNCTION ql3_ledger.pass_start_barrier IS
  'Records the process that is about to execute and renews the lease. Returns passed (also on a repeat by the same '
  'process) or refused, in which case the process must not execute. Errors: 22004, 22023.';
COMMENT ON FUNCTION ql3_ledger.heartbeat IS
  'Renews the execution lease, even an expired one, unless the attempt has ended. It never shortens the lease. '
  'Returns renewed or refused, in which case the worker must stop. Errors: 22004, 22023.';
COMMENT ON FUNCTION ql3_ledger.finish_attempt IS
  'Ends the attempt and its run as succeeded or failed. Returns finished (also on a repeat), or refused if it ended '
  'differently. Keeps the first 512 characters of detail. Errors: 22004, 22023, 55000.';
COMMENT ON FUNCTION ql3_ledger.reopen_run IS
  'Allows another attempt of a failed or lost run, which never happens automatically. Returns reopened (also if the '
  'run is already pending) or refused. Keeps the first 512 characters of reason.';
COMMENT ON FUNCTION ql3_ledger.mark_lost IS
  'Marks a run and its open attempt as lost and writes two events, unless they changed after the check.';
COMMENT ON FUNCTION ql3_ledger.run_lost IS
  'The transition of kind run. Returns true if it marked the run and attempt as lost, or false if the check is stale. '
  'Errors: 22004, 22023.';
COMMENT ON FUNCTION ql3_ledger.attempt_lost IS
  'The transition of kind attempt. Returns true if it marked the run and attempt as lost, or false if the check is '
  'stale. Errors: 22004, 22023.';
COMMENT ON FUNCTION ql3_ledger.guard_judged IS
  'Trigger: rejects deleting a run or attempt that is executing, claimed or parked.';
COMMENT ON FUNCTION ql3_ledger.grant_worker IS
  'Grants a role the functions that a worker needs. Only the extension''s owner can call it.';
COMMENT ON FUNCTION ql3_ledger.revoke_worker IS
  'Revokes the privileges that grant_worker gave. Only the extension''s owner can call it.';

COMMENT ON VIEW ql3_ledger.lost_attempts IS
  'The source of kind attempt: open attempts whose execution lease has expired.';
COMMENT ON VIEW ql3_ledger.lost_runs IS
  'The source of kind run: runs whose open attempt has an expired lease. id is the run, and run_id is the attempt.';

COMMENT ON TABLE ql3_ledger.run_attempts IS 'One row per attempt, with its worker, start time and execution lease.';

COMMENT ON FUNCTION ql3_ledger.add_event IS
  'Internal: appends an event while the run is locked. Does nothing if the deduplication key exists.';
COMMENT ON FUNCTION ql3_ledger.guard_attempt IS
  'Trigger: increments the revision of an attempt, and rejects a status change after the attempt has ended.';
COMMENT ON COLUMN ql3_ledger.runs.created_at IS 'When the run was created.';
COMMENT ON COLUMN ql3_ledger.run_attempts.attempt_id IS 'A random UUID that the worker generates.';
COMMENT ON COLUMN ql3_ledger.run_attempts.created_at IS 'When the attempt was created.';
COMMENT ON COLUMN ql3_ledger.run_attempts.process_start IS 'Distinguishes this process from a later one with the same PID.';
COMMENT ON COLUMN ql3_ledger.run_attempts.revision IS 'Incremented by every change to the row.';
COMMENT ON COLUMN ql3_ledger.run_events.attempt_id IS 'The attempt that the event refers to, if any.';
COMMENT ON COLUMN ql3_ledger.run_events.dedupe_key IS 'Deduplication key, unique within the run.';
COMMENT ON COLUMN ql3_ledger.run_events.facts IS 'Details of the event.';
COMMENT ON INDEX ql3_ledger.run_attempts_lost_attempts IS 'Supports ordered scans of lost_attempts.';
COMMENT ON INDEX ql3_ledger.run_attempts_lost_runs IS 'Supports ordered scans of lost_runs.';
