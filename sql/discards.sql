-- A job whose incident changes during every check.
\a \t \pset null (null)
SELECT FROM topic_with_jobs('discards');
\set VERBOSITY sqlstate
CREATE FUNCTION requeue(job text, text, timestamptz, text, jsonb) RETURNS boolean LANGUAGE sql AS $$
  DELETE FROM t_discards.jobs WHERE id = job RETURNING true $$;
SELECT FROM ql3_attach_source('discards', 'lost', 'requeue'::regproc, max_failures => 1);
CREATE VIEW shown AS
  SELECT j.state, split_part(j.reason, ';', 1), c.due_at - (SELECT max(judged_at) FROM judgements WHERE (kind, id) = (c.kind, c.id)) AS delay
    FROM ql3_jobs('discards') AS j JOIN run_recovery_controls AS c ON (c.kind, c.id) = ('discards', j.id);
-- For each ending: claims the one job, applies `change` to its row, and ends the claim in that way.
CREATE PROCEDURE visit(change text, endings text[]) LANGUAGE plpgsql AS $$
DECLARE held record; ending text;
BEGIN
  FOREACH ending IN ARRAY endings LOOP
    UPDATE jobs SET status = 'running';
    UPDATE run_recovery_controls SET next_claim_at = now() - interval '11 s', due_at = now() WHERE (kind, state) = ('discards', 'retry');
    SELECT * INTO STRICT held FROM ql3_claim('me', 16, '5 min', kinds => '{discards}');
    COMMIT;
    EXECUTE 'UPDATE jobs SET ' || change;
    COMMIT;
    PERFORM CASE ending
      WHEN 'renew' THEN ql3_renew('discards', held.id, 'me', held.token, held.version)
      WHEN 'conclude' THEN ql3_conclude('discards', held.id, 'me', held.token, held.version, 'lost', '{"pid": 7}')
      WHEN 'handover' THEN (SELECT result FROM ql3_settle_page('me', held.token, '{discards}', ARRAY[held.id], ARRAY[held.version],
                                                               '{unknown}', '{0}', next_owners => '{far}'))
      ELSE ql3_settle('discards', held.id, 'me', held.token, held.version, ending) END;
    COMMIT;
  END LOOP;
END $$;
\set beat '''lost_at = lost_at + interval ''''1 s'''''''

-- Two discards are ordinary. After the third, the job is unknown and waits.
SELECT FROM list('saved');
CALL visit(:beat, '{not_running,not_running}');
TABLE shown;
CALL visit(:beat, '{not_running}');
TABLE shown;
-- Claims without a verdict do not hide that.
CALL visit(:beat, '{renew,handover,renew}');
TABLE shown;
CALL visit('memo = NULL', '{handover}');
TABLE shown;
-- The reason names the column, and the history keeps the caller's evidence.
CALL visit('run_id = md5(run_id)', '{unknown,conclude}');
TABLE shown;
SELECT evidence FROM history WHERE kind = 'discards' ORDER BY judgement_id DESC LIMIT 1;
-- One verdict that applies ends it.
CALL visit('memo = NULL', '{running}');
TABLE shown;
CALL visit(:beat, '{not_running}');
TABLE shown;

-- A live job with a heartbeat is never unknown, whether or not its claims get as far as a verdict.
UPDATE jobs SET id = 'beating';
CALL visit(:beat, '{renew,renew,renew,handover,handover,handover,retry,retry,retry}');
TABLE shown;
CALL visit(:beat, '{running,running,running}');
TABLE shown;
CALL visit(:beat, '{renew,unknown,renew,renew,unknown,renew}');
TABLE shown;
-- Its death ends the heartbeats.
CALL visit('memo = NULL', '{not_running}');
SELECT count(*) FROM jobs;

-- A scheduled job whose runs end during their checks has no series.
SELECT FROM list('short');
CALL visit($$status = 'done', run_id = md5(run_id)$$, '{not_running,not_running,not_running}');
UPDATE jobs SET status = 'running';
SELECT id FROM ql3_claim('me', 16, '5 min', kinds => '{discards}');
SELECT state FROM shown;

SELECT rule, id FROM ql3_verify() WHERE kind = 'discards';
DELETE FROM run_recovery_controls WHERE kind = 'discards';
DELETE FROM judgements WHERE kind = 'discards';
DELETE FROM recovery_pages WHERE kinds = '{discards}';
