-- A verdict is about one incident (DIRECTION A): an id survives its attempts, a queue starts the next one by its own clock, and what was
-- found out about a dead worker must not end the attempt of a living one.
\a \t \pset null (null)
\set VERBOSITY sqlstate
\set SHOW_CONTEXT never
SET client_min_messages = error;
SELECT FROM topic('incident');
CREATE TABLE jobs (id text PRIMARY KEY, attempt int NOT NULL DEFAULT 1, status text NOT NULL DEFAULT 'running', worker text,
  lease_expires_at timestamptz NOT NULL);
CREATE INDEX ON jobs (lease_expires_at, id);
CREATE VIEW lost AS SELECT id, attempt AS run_id, status, lease_expires_at AS created_at, lease_expires_at AS lost_at, worker
  FROM jobs WHERE status = 'running' AND lease_expires_at <= statement_timestamp();
CREATE FUNCTION job_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean LANGUAGE sql AS
$$ UPDATE t_incident.jobs SET status = 'lost' WHERE id = judged_id AND attempt = judged_run::int AND lease_expires_at = judged_lost_at
   AND status = 'running' RETURNING true $$;
SELECT FROM ql3_attach_source('incident', 'lost', 'job_lost(text,text,timestamptz,text,jsonb)');
CREATE PROCEDURE next_attempt(job text) LANGUAGE sql AS
$$ UPDATE t_incident.jobs SET attempt = attempt + 1, worker = 'B', lease_expires_at = clock_timestamp() WHERE id = job $$;
INSERT INTO jobs SELECT i, 1, 'running', 'A', '2026-01-01' FROM unnest('{a,b,c,d,e,f,g}'::text[]) AS i;
SELECT id, run_id, version, source FROM ql3_claim('S', 16, '5 min', tok(1)) ORDER BY id;

-- The verdict on attempt 1 comes when attempt 2 runs, whose lease has run out too: nothing is called, nothing changes.
CALL next_attempt('a');
SELECT ql3_conclude('incident', 'a', 'S', tok(1), 1, 'not_running');
SELECT ql3_conclude('incident', 'a', 'S', tok(1), 1, 'not_running');
SELECT attempt, status FROM jobs WHERE id = 'a';
-- Attempt 2 can be judged by anybody at once.
SELECT id, run_id, version FROM ql3_claim('T', 1, '5 min', tok(2));
SELECT ql3_conclude('incident', 'a', 'T', tok(2), 2, 'not_running');
SELECT attempt, status FROM jobs WHERE id = 'a';

-- Also where the transition itself compares nothing.
CREATE FUNCTION careless(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean LANGUAGE sql AS
$$ UPDATE t_incident.jobs SET status = 'lost' WHERE id = judged_id RETURNING true $$;
SELECT FROM ql3_attach_source('incident', 'lost', 'careless(text,text,timestamptz,text,jsonb)');
INSERT INTO jobs VALUES ('careless', 1, 'running', 'A', '2025-01-01');
SELECT id, version FROM ql3_claim('T', 1, '5 min', tok(7));
CALL next_attempt('careless');
SELECT ql3_conclude('incident', 'careless', 'T', tok(7), 1, 'not_running');
SELECT attempt, status FROM jobs WHERE id = 'careless';
DELETE FROM jobs WHERE id = 'careless';
SELECT FROM ql3_attach_source('incident', 'lost', 'job_lost(text,text,timestamptz,text,jsonb)');

-- A caller's own UPDATE under the fence: told that it is over, and what to compare while it isn't.
SELECT run_id, lost_at = '2026-01-01' FROM ql3_require_fence('incident', 'b', 'S', tok(1), 1);
CALL next_attempt('b');
SELECT FROM ql3_require_fence('incident', 'b', 'S', tok(1), 1);

-- A renewal of what is over lets it go.
SELECT ql3_renew('incident', 'b', 'S', tok(1), 1, '5 min');
SELECT ql3_renew('incident', 'b', 'S', tok(1), 1, '5 min');
SELECT id, run_id FROM ql3_claim('T', 1, '5 min', tok(3));
CALL next_attempt('c');
SELECT ordinal, id, result FROM ql3_renew_page('S', tok(1), '{incident,incident}', '{d,c}', '{1,1}', '5 min');
SELECT id, run_id FROM ql3_claim('T', 1, '5 min', tok(4));

-- A repeated claim answers what is still the incident that was handed out, with the further columns of now.
CALL next_attempt('d');
UPDATE jobs SET worker = 'moved' WHERE id = 'e';
SELECT id, run_id, source FROM ql3_claim('S', 16, '5 min', tok(1)) ORDER BY id;
SELECT id, run_id FROM ql3_claim('T', 1, '5 min', tok(5));

-- A source that can't be read: nothing is concluded, the claim is held on.
ALTER VIEW lost RENAME TO gone;
SELECT ql3_conclude('incident', 'e', 'S', tok(1), 1, 'not_running');
SELECT FROM ql3_require_fence('incident', 'e', 'S', tok(1), 1);
SELECT ql3_renew('incident', 'e', 'S', tok(1), 1, '5 min');
ALTER VIEW gone RENAME TO lost;
SELECT ql3_conclude('incident', 'e', 'S', tok(1), 1, 'not_running');

-- A row that the queue changes between the look and the transition: the transition's own WHERE.
CREATE OR REPLACE VIEW lost AS SELECT id, 1 AS run_id, status, lease_expires_at AS created_at, lease_expires_at AS lost_at, worker
  FROM jobs WHERE status = 'running' AND lease_expires_at <= statement_timestamp();
UPDATE jobs SET attempt = 7 WHERE id = 'f';
SELECT ql3_conclude('incident', 'f', 'S', tok(1), 1, 'not_running');
SELECT attempt, status FROM jobs WHERE id = 'f';
SELECT id, result, run_id FROM history WHERE kind = 'incident' ORDER BY judgement_id;
SELECT FROM extend_backoffs();

-- A job that lives is looked at again and again: one row of history speaks for that, until something else is said.
INSERT INTO jobs VALUES ('alive', 1, 'running', 'A', '2025-01-01');
DO $$ BEGIN FOR n IN 20..24 LOOP
  PERFORM id FROM ql3.ql3_claim('L', 1, '5 min', t_incident.tok(n));
  COMMIT;
  PERFORM ql3.ql3_settle('incident', 'alive', 'L', t_incident.tok(n), n - 19, 'retry', '0', CASE n WHEN 23 THEN 'no answer' ELSE 'running: pid 7' END);
  COMMIT;
END LOOP; END $$;
SELECT note, times, version, failure_count FROM history WHERE id = 'alive' ORDER BY judgement_id;
DELETE FROM jobs WHERE id = 'alive';

-- Times read the same for every caller, in the source and in the transition.
CREATE FUNCTION shown(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean LANGUAGE sql AS
$$ UPDATE t_incident.jobs SET status = judged_run || '|' || judged_lost_at::text || '|' || '1 day 2 h'::interval::text WHERE id = judged_id RETURNING true $$;
CREATE VIEW dated AS SELECT id, lease_expires_at::text AS run_id, status, lease_expires_at AS created_at, lease_expires_at AS lost_at FROM jobs
  WHERE id = 'g';
SELECT FROM ql3_attach_source('dated', 'dated', 'shown(text,text,timestamptz,text,jsonb)');
SET TimeZone = 'Asia/Tokyo'; SET DateStyle = 'SQL, DMY'; SET IntervalStyle = 'iso_8601';
SELECT run_id FROM ql3_claim('S', 1, '5 min', tok(6), '{dated}');
SET TimeZone = 'UTC'; SET DateStyle = 'German'; RESET IntervalStyle;
SELECT ql3_conclude('dated', 'g', 'S', tok(6), 1, 'lost');
SELECT status FROM jobs WHERE id = 'g';
