-- Conclude: the source's own transition and the end of the claim in one transaction, under the fence.
\a \t \pset null (null)
SELECT FROM topic_with_jobs('conclude');
\set VERBOSITY sqlstate
CREATE TABLE calls (n int GENERATED ALWAYS AS IDENTITY, id text, verdict text, evidence jsonb, caller text);
-- Answers by what the evidence asks for; the update is the user's own row.
CREATE FUNCTION job_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO t_conclude.calls (id, verdict, evidence, caller) VALUES ($1, $4, $5, current_user);
  IF $5 ->> 'answer' = 'null' THEN RETURN NULL; END IF;
  IF $5 ->> 'answer' = 'false' THEN RETURN false; END IF;
  IF $5 ->> 'answer' = 'raise' THEN RAISE EXCEPTION 'not today' USING ERRCODE = 'P0099'; END IF;
  IF $5 ->> 'answer' = 'keep' THEN RETURN true; END IF;
  IF $5 ->> 'answer' = 'renew' THEN PERFORM ql3.ql3_renew('conclude', $1, 'A', t_conclude.tok(20), 1, '60 s'); END IF;
  UPDATE t_conclude.jobs AS j SET status = $4 WHERE j.id = $1 AND j.status = 'running';
  RETURN FOUND;
END $$;
CREATE VIEW called AS SELECT id, verdict, evidence FROM calls ORDER BY n;

-- Without a transition there is nothing to conclude with; nothing changed.
SELECT FROM list('a', 'b', 'c', 'd', 'e', 'f', 'g');
SELECT FROM ql3_attach_source('conclude', 'lost');
SELECT id FROM ql3_claim('A', 1, '5 min', tok(1));
SELECT ql3_conclude('conclude', 'a', 'A', tok(1), 1, 'lost');
SELECT ql3_settle('conclude', 'a', 'A', tok(1), 1, 'retry', '0');
SELECT FROM ql3_detach_source('conclude');
SELECT FROM ql3_attach_source('conclude', 'lost', 'job_lost(text,text,timestamptz,text,jsonb)');

-- Concluded: the row changed, the claim ended, once; a repeat says so and calls nothing again.
SELECT id, version FROM ql3_claim('A', 7, '5 min', tok(2)) ORDER BY id;
SELECT ql3_conclude('conclude', 'b', 'A', tok(2), 1, 'lost', '{"pid": 7}');
SELECT ql3_conclude('conclude', 'b', 'A', tok(2), 1, 'lost', '{"pid": 7}');
TABLE called;
SELECT status FROM jobs WHERE id = 'b';
SELECT id, state, owner, leased, failure_count FROM control WHERE id = 'b';
SELECT disposition, verdict, evidence, result FROM ql3.judgements WHERE kind = 'conclude' AND id = 'b';
-- Other content than the first time, or another word for the end, is fenced.
SELECT ql3_conclude('conclude', 'b', 'A', tok(2), 1, 'gone', '{"pid": 7}'),
       ql3_conclude('conclude', 'b', 'A', tok(2), 1, 'lost', '{"pid": 8}'),
       ql3_conclude('conclude', 'b', 'A', tok(2), 1, 'lost'),
       ql3_settle('conclude', 'b', 'A', tok(2), 1, 'resolved');

-- Fenced: the transition is not called.
SELECT code(q), q FROM (VALUES
  ($q$SELECT ql3_conclude('conclude', 'a', 'B', tok(2), 2, 'lost')$q$),
  ($q$SELECT ql3_conclude('conclude', 'a', 'A', tok(1), 2, 'lost')$q$),
  ($q$SELECT ql3_conclude('conclude', 'a', 'A', tok(1), 1, 'lost')$q$),
  ($q$SELECT ql3_conclude('conclude', 'a', 'A', tok(2), 1, 'lost')$q$),
  ($q$SELECT ql3_conclude('conclude', 'a', 'A', tok(2), 3, 'lost')$q$),
  ($q$SELECT ql3_conclude('conclude', 'nobody', 'A', tok(2), 1, 'lost')$q$)
) AS v (q);
SELECT count(*) FROM calls;

-- Stale: false or NULL. Nothing of the source changed; still listed, so it waits as resolved-but-listed does.
SELECT ql3_conclude('conclude', 'c', 'A', tok(2), 1, 'lost', '{"answer": "false"}'),
       ql3_conclude('conclude', 'd', 'A', tok(2), 1, 'lost', '{"answer": "null"}');
SELECT ql3_conclude('conclude', 'c', 'A', tok(2), 1, 'lost', '{"answer": "false"}');
-- What a stale transition wrote is undone with it: nothing changed.
SELECT id FROM called WHERE id IN ('c', 'd');
SELECT id, state, owner, waits, failure_count FROM control WHERE id IN ('c', 'd') ORDER BY id;
SELECT id, result FROM ql3.judgements WHERE kind = 'conclude' AND id IN ('c', 'd') ORDER BY id;
SELECT FROM extend_backoffs();
SELECT count(*) FROM ql3_claim('B', 7, '5 min', tok(3));
-- Stale because the facts changed: due at once with a clean count.
UPDATE jobs SET lost_at = lost_at + interval '1 h', run_id = 'run-e2' WHERE id = 'e';
SELECT ql3_conclude('conclude', 'e', 'A', tok(2), 1, 'lost', '{"answer": "false"}');
SELECT id, run_id, version, failure_count FROM ql3_claim('B', 7, '5 min', tok(3));
-- A true transition on a target still listed counts as resolved-but-listed.
SELECT ql3_conclude('conclude', 'f', 'A', tok(2), 1, 'lost', '{"answer": "keep"}');
SELECT id, state, waits, failure_count FROM control WHERE id = 'f';
UPDATE jobs SET status = 'done' WHERE id IN ('c', 'd', 'f');

-- An error in the transition is the caller's to see; the claim is held as before.
SELECT ql3_conclude('conclude', 'g', 'A', tok(2), 1, 'lost', '{"answer": "raise"}');
SELECT id, state, owner, version, leased FROM control WHERE id = 'g';
SELECT count(*) FROM calls WHERE id = 'g';
-- Refused in the transaction that made the claim; a rollback undoes row and claim together.
BEGIN;
SELECT ql3_conclude('conclude', 'g', 'A', tok(2), 1, 'lost');
ROLLBACK;
SELECT id, state FROM control WHERE id = 'g';
SELECT status FROM jobs WHERE id = 'g';
SELECT ql3_conclude('conclude', 'g', 'A', tok(2), 1, 'lost');
SELECT verdict, evidence FROM called WHERE id = 'g';
SELECT FROM list('h');
BEGIN;
SELECT id FROM ql3_claim('A', 1, '5 min', tok(4));
SAVEPOINT s;
SELECT ql3_conclude('conclude', 'h', 'A', tok(4), 1, 'lost');
ROLLBACK TO s;
COMMIT;
SELECT ql3_conclude('conclude', 'h', 'A', tok(4), 1, 'lost');

-- An expired claim concludes nothing.
SELECT FROM list('i');
SELECT id FROM ql3_claim('A', 1, '1 s', tok(5));
SELECT FROM pass_time('i');
SELECT ql3_conclude('conclude', 'i', 'A', tok(5), 1, 'lost');
SELECT status FROM jobs WHERE id = 'i';

-- The verdict is a word, the evidence whole up to 64 KiB; history keeps what fits 2 KiB, or a cut text.
SELECT id, version FROM ql3_claim('A', 1, '5 min', tok(6));
SELECT code(q), q FROM (VALUES
  ($q$SELECT ql3_conclude('conclude', 'i', 'A', tok(6), 2, NULL)$q$),
  ($q$SELECT ql3_conclude('conclude', 'i', 'A', tok(6), 2, '')$q$),
  ($q$SELECT ql3_conclude('conclude', 'i', 'A', tok(6), 2, 'Lost')$q$),
  ($q$SELECT ql3_conclude('conclude', 'i', 'A', tok(6), 2, 'not running')$q$),
  ($q$SELECT ql3_conclude('conclude', 'i', 'A', tok(6), 2, repeat('v', 64))$q$),
  ($q$SELECT ql3_conclude('conclude', 'i', 'A', tok(6), 2, 'lost', to_jsonb(repeat('x', 65535)))$q$),
  ($q$SELECT ql3_conclude('conclude', 'i', 'A', tok(6), 2, repeat('v', 63), to_jsonb(repeat('x', 65534)))$q$)
) AS v (q);
SELECT length(verdict), octet_length(evidence::text) FROM called WHERE id = 'i';
SELECT evidence = jsonb_build_object('cut', '"' || repeat('x', 2047)) FROM ql3.judgements
WHERE kind = 'conclude' AND id = 'i' AND version = 2;

-- Deferred constraints of the user's tables do not stop a transition.
CREATE TABLE notes (job text REFERENCES jobs DEFERRABLE INITIALLY DEFERRED);
CREATE OR REPLACE FUNCTION job_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean LANGUAGE sql AS $$
INSERT INTO t_conclude.notes VALUES ($1);
UPDATE t_conclude.jobs AS j SET status = $4 WHERE j.id = $1 RETURNING true $$;
SELECT FROM list('j');
SELECT id FROM ql3_claim('A', 1, '5 min', tok(7));
SELECT ql3_conclude('conclude', 'j', 'A', tok(7), 1, 'lost');
TABLE notes;
-- The transition is gone: an error that says so, and the claim is kept.
SELECT FROM list('k');
SELECT id FROM ql3_claim('A', 1, '5 min', tok(8));
DROP FUNCTION job_lost;
SELECT code($$SELECT ql3_conclude('conclude', 'k', 'A', tok(8), 1, 'lost')$$) IN ('42883', '55000');
SELECT id, state, owner FROM control WHERE id = 'k';
-- The same signature again is found again by its name.
CREATE FUNCTION job_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean LANGUAGE sql
AS $$ UPDATE t_conclude.jobs AS j SET status = $4 WHERE j.id = $1 RETURNING true $$;
SELECT ql3_conclude('conclude', 'k', 'A', tok(8), 1, 'lost');

-- A caller's own transition, under require_fence.
SELECT FROM list('l', 'm');
SELECT id FROM ql3_claim('A', 2, '5 min', tok(9));
BEGIN;
SELECT FROM ql3_require_fence('conclude', 'l', 'A', tok(9), 1);
UPDATE jobs SET status = 'lost' WHERE id = 'l';
SELECT ql3_settle('conclude', 'l', 'A', tok(9), 1, 'resolved');
COMMIT;
SELECT id, state, failure_count FROM control WHERE id = 'l';
SELECT code(q), q FROM (VALUES
  ($q$SELECT ql3_require_fence('conclude', 'l', 'A', tok(9), 1)$q$),
  ($q$SELECT ql3_require_fence('conclude', 'm', 'B', tok(9), 1)$q$),
  ($q$SELECT ql3_require_fence('conclude', 'm', 'A', tok(8), 1)$q$),
  ($q$SELECT ql3_require_fence('conclude', 'm', 'A', tok(9), 2)$q$),
  ($q$SELECT ql3_require_fence('conclude', 'nobody', 'A', tok(9), 1)$q$),
  ($q$SELECT ql3_require_fence(NULL, 'm', 'A', tok(9), 1)$q$),
  ($q$SELECT ql3_require_fence('conclude', NULL, 'A', tok(9), 1)$q$),
  ($q$SELECT ql3_require_fence('conclude', 'm', NULL, tok(9), 1)$q$),
  ($q$SELECT ql3_require_fence('conclude', 'm', 'A', NULL, 1)$q$),
  ($q$SELECT ql3_require_fence('conclude', 'm', 'A', tok(9), NULL)$q$)
) AS v (q);
-- A transition that renews the claim it is called under: the claim ends as renewed.
SELECT list('renewing');
SELECT count(*) FROM ql3_claim('A', 128, '30 s', tok(20), '{conclude}') WHERE id = 'renewing';
SELECT ql3_conclude('conclude', 'renewing', 'A', tok(20), 1, 'lost', '{"answer": "renew"}');
SELECT id, state, leased FROM control WHERE id = 'renewing';
