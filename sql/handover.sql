-- The states of jobs that are handed to their host, and of dead jobs whose transition has not succeeded.
\a \t \pset null (null)
SELECT FROM topic_with_jobs('handover');
\set VERBOSITY sqlstate
-- The job's memo is the SQLSTATE to raise.
CREATE FUNCTION requeue(job text, text, timestamptz, text, jsonb) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN RAISE USING ERRCODE = (SELECT memo FROM t_handover.jobs WHERE id = job); END $$;
SELECT FROM ql3_attach_source('handover', 'lost', 'requeue'::regproc, max_failures => 2);
CREATE VIEW shown AS SELECT j.state, j.reason, c.failure_count FROM ql3_jobs('handover') AS j JOIN control AS c USING (id);
-- After `pause`, the supervisor `owner` claims the one job of the host "busy", and settles it.
CREATE PROCEDURE visit(pause interval, owner text, verdict text, note text = NULL) LANGUAGE plpgsql AS $$
DECLARE held record;
BEGIN
  UPDATE judgements SET judged_at = judged_at - pause WHERE kind = 'handover';
  UPDATE run_recovery_controls SET next_claim_at = next_claim_at - pause, due_at = due_at - pause WHERE kind = 'handover';
  SELECT * INTO STRICT held FROM ql3_claim(owner, 16, '5 min', kinds => '{handover}');
  COMMIT;
  PERFORM ql3_settle_page(owner::varchar, held.token, '{handover}', ARRAY[held.id], ARRAY[held.version], ARRAY[verdict], '{0}', ARRAY[note], '{busy}');
END $$;

-- The five minutes count from the first handover, whichever supervisors repeat it.
SELECT FROM list('live');
CALL visit('0', 'idle:1', 'unknown');
TABLE shown;
CALL visit('2 min', 'other:1', 'unknown', 'not mine');
CALL visit('2 min', 'idle:1', 'unknown');
TABLE shown;
CALL visit('1 min', 'idle:1', 'unknown');
TABLE shown;
SELECT verdict, evidence, times FROM history WHERE kind = 'handover';
-- The host's verdict starts them again, and stays until they end.
CALL visit('0', 'busy:1', 'running');
CALL visit('2 min', 'idle:1', 'unknown');
CALL visit('4 min', 'idle:1', 'unknown');
TABLE shown;
CALL visit('1 min', 'idle:1', 'unknown');
TABLE shown;
-- The next attempt of the job starts afresh.
UPDATE jobs SET run_id = 'second';
CALL visit('1 min', 'idle:1', 'unknown');
TABLE shown;
-- Only the host's own doubt is a failure.
CALL visit('0', 'busy:1', 'unknown', 'no PID');
CALL visit('1 min', 'idle:1', 'unknown');
TABLE shown;

-- A lock or an error does not put the death in doubt. The plain retry is that of ql3 supervise.
UPDATE jobs SET run_id = 'third', memo = '55P03';
CALL visit('0', 'busy:1', 'not_running');
TABLE shown;
UPDATE jobs SET memo = '23514';
CALL visit('0', 'busy:1', 'not_running');
TABLE shown;
CALL visit('1 min', 'idle:1', 'unknown');
TABLE shown;
CALL visit('0', 'busy:1', 'retry', 'not concluded: a lock was in the way');
TABLE shown;

-- A plain retry still counts when its host does not come, but that parks no job that was last seen running.
UPDATE jobs SET run_id = 'fourth';
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable');
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable');
TABLE shown;
SELECT FROM ql3_attach_source('handover', 'lost', 'requeue'::regproc, max_failures => 1);
CALL visit('0', 'busy:1', 'retry', 'running');
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable: handed over');
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable: handed over');
TABLE shown;

-- A repeated handover keeps the job's place in its host's backlog, and reserves it for that host again.
UPDATE jobs SET run_id = 'fifth';
CALL visit('1 min', 'idle:1', 'unknown');
CALL visit('2 min', 'idle:1', 'unknown');
SELECT extract(minute FROM next_claim_at - due_at) FROM run_recovery_controls WHERE kind = 'handover';
SELECT count(*) FROM ql3_claim('idle:1', kinds => '{handover}');
CALL visit('3 min', 'idle:1', 'unknown');
SELECT extract(minute FROM next_claim_at - due_at) FROM run_recovery_controls WHERE kind = 'handover';

SELECT rule, id FROM ql3_verify() WHERE kind = 'handover';
DELETE FROM run_recovery_controls WHERE kind = 'handover';
DELETE FROM judgements WHERE kind = 'handover';
