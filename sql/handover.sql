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
  UPDATE run_recovery_controls SET next_claim_at = next_claim_at - pause, due_at = due_at - pause WHERE (kind, state) = ('handover', 'retry');
  UPDATE recovery_pages SET claimed_at = claimed_at - pause WHERE kinds = '{handover}';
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

-- A plain retry still counts when its host does not come, unless the job was last seen running.
UPDATE jobs SET run_id = 'fourth';
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable');
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable');
TABLE shown;
SELECT FROM ql3_attach_source('handover', 'lost', 'requeue'::regproc, max_failures => 1);
CALL visit('0', 'busy:1', 'retry', 'running');
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable: handed over');
CALL visit('1 min', 'idle:1', 'retry', 'unknown: provider_unavailable: handed over');
TABLE shown;

-- While its host claims, a repeated handover keeps the job's place in that host's backlog.
CREATE VIEW minutes_ahead AS SELECT extract(minute FROM next_claim_at - due_at) FROM run_recovery_controls WHERE (kind, id) = ('handover', 'live');
UPDATE jobs SET run_id = 'fifth';
CALL visit('10 min', 'idle:1', 'unknown');
CALL visit('1 min', 'idle:1', 'unknown');
TABLE minutes_ahead;
-- The host takes another job, and holds it for two minutes.
UPDATE run_recovery_controls SET next_claim_at = now() + '1 min', due_at = now() + '1 min' WHERE kind = 'handover';
SELECT FROM list('slow');
SELECT token, version FROM ql3_claim('busy:1', 1, '5 min', kinds => '{handover}') \gset
CALL visit('2 min', 'idle:1', 'unknown');
TABLE minutes_ahead;
-- The job is reserved for that host again.
SELECT count(*) FROM ql3_claim('idle:1', kinds => '{handover}');
-- The host ends that batch, and is lost.
DELETE FROM jobs WHERE id = 'slow';
SELECT ql3_settle('handover', 'slow', 'busy:1', :'token', :version, 'resolved');
CALL visit('11 s', 'idle:1', 'unknown');
TABLE minutes_ahead;
-- A recent batch counts although it has ended, but not that of a host with a longer name.
UPDATE recovery_pages SET claimed_at = now() + '5 min', owner = 'busy2:1' WHERE (kinds, target_ids) = ('{handover}', '{slow}');
CALL visit('11 s', 'idle:1', 'unknown');
TABLE minutes_ahead;
UPDATE recovery_pages SET owner = 'busy' WHERE owner = 'busy2:1';
CALL visit('11 s', 'idle:1', 'unknown');
SELECT minutes >= 3 FROM minutes_ahead AS m (minutes);
-- No job keeps its place for more than five minutes.
CALL visit('2 min', 'idle:1', 'unknown');
TABLE minutes_ahead;

-- A handover does not read the history of the job's earlier runs.
DO $$ BEGIN
  FOR run IN 1..100 LOOP
    UPDATE jobs SET run_id = run;
    CALL visit('0', 'busy:1', 'running');
  END LOOP;
END $$;
UPDATE jobs SET run_id = 'last';
CREATE VIEW history_reads AS SELECT idx_tup_fetch + seq_tup_read AS reads FROM pg_stat_xact_all_tables WHERE relid = 'judgements'::regclass;
SELECT token, version FROM ql3_claim('idle:1', 1, '5 min', kinds => '{handover}') \gset
BEGIN;
TABLE history_reads \gset
SELECT result FROM ql3_settle_page('idle:1', :'token', '{handover}', '{live}', ARRAY[:version], '{unknown}', '{0}', next_owners => '{busy}');
SELECT reads - :reads < 50 FROM history_reads;
COMMIT;

SELECT rule, id FROM ql3_verify() WHERE kind = 'handover';
DELETE FROM run_recovery_controls WHERE kind = 'handover';
DELETE FROM judgements WHERE kind = 'handover';
DELETE FROM recovery_pages WHERE kinds = '{handover}';
