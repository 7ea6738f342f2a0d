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
CREATE PROCEDURE visit(pause interval, owner text, verdict text, note text = NULL, delay interval = '0') LANGUAGE plpgsql AS $$
DECLARE held record;
BEGIN
  UPDATE judgements SET judged_at = judged_at - pause WHERE kind = 'handover';
  UPDATE run_recovery_controls SET next_claim_at = next_claim_at - pause, due_at = due_at - pause WHERE (kind, state) = ('handover', 'retry');
  SELECT * INTO STRICT held FROM ql3_claim(owner, 16, '5 min', kinds => '{handover}');
  COMMIT;
  PERFORM ql3_settle_page(owner::varchar, held.token, '{handover}', ARRAY[held.id], ARRAY[held.version], ARRAY[verdict], ARRAY[delay], ARRAY[note], '{busy}');
END $$;

-- The five minutes count from the first handover, whichever supervisors repeat it.
SELECT FROM list('live');
CALL visit('0', 'idle:1', 'unknown');
TABLE shown;
CALL visit('30 s', 'other:1', 'unknown', 'not mine');
CALL visit('3 min', 'idle:1', 'unknown');
TABLE shown;
CALL visit('5 min', 'idle:1', 'unknown');
TABLE shown;
SELECT checked_at FROM ql3_jobs('handover');
SELECT verdict, evidence, times FROM history WHERE kind = 'handover';
-- The host's verdict starts them again. It is out of date a minute after the first unanswered handover.
CALL visit('0', 'busy:1', 'running');
CALL visit('2 min', 'idle:1', 'unknown');
TABLE shown;
CALL visit('4 min', 'idle:1', 'unknown');
TABLE shown;
CALL visit('5 min', 'idle:1', 'unknown');
TABLE shown;
SELECT checked_at < now() - interval '10 min' FROM ql3_jobs('handover');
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

-- A repeated handover keeps the job's time for its host. The others wait as long again, for at most five minutes.
CREATE VIEW minutes AS SELECT round(extract(epoch FROM next_claim_at - now()) / 60)::int AS host, round(extract(epoch FROM due_at - now()) / 60)::int AS others
  FROM run_recovery_controls WHERE (kind, id) = ('handover', 'live');
UPDATE jobs SET run_id = 'fifth';
CALL visit('10 min', 'idle:1', 'unknown');
SELECT due_at - next_claim_at FROM run_recovery_controls WHERE kind = 'handover';
CALL visit('2 min', 'idle:1', 'unknown');
TABLE minutes;
CALL visit('1 h', 'idle:1', 'unknown', delay => NULL);
TABLE minutes;
SELECT count(*) FROM ql3_claim('idle:1', kinds => '{handover}');
SELECT count(*) FROM ql3_claim('busy2:1', kinds => '{handover}');
-- The reservation delays neither an observed death nor an operator.
BEGIN;
SELECT id FROM ql3_claim_jobs('idle:1', 1, '30 s', NULL, '{handover}', '{handover}', '{handover}', '{live}', ARRAY(SELECT lost_at FROM jobs), 1);
ROLLBACK;
SELECT ql3_release('handover', id, version, 'check it now') FROM control;
-- A delay that the caller asks for holds for the host too.
CALL visit('0', 'idle:1', 'unknown', delay => '2 min');
TABLE minutes;
-- The host's check ends the long reservation.
CALL visit('2 min', 'busy:1', 'running');
SELECT due_at - next_claim_at FROM run_recovery_controls WHERE kind = 'handover';
-- A row of 1.8.0, as from a dump, is reserved although it is due.
WITH old AS (UPDATE run_recovery_controls SET next_claim_at = now(), due_at = now() - interval '1 min' WHERE kind = 'handover' RETURNING 16 AS size)
SELECT count(*) FROM old, ql3_claim('idle:1', old.size, kinds => '{handover}') WHERE clock_timestamp() < now() + interval '10 s';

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
