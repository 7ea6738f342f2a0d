-- A job that crashes its supervisors is parked once three of them have held it alone. The rest of its batch is not.
\a \t \pset null (null)
SELECT FROM topic('poison');
\set VERBOSITY sqlstate
CREATE TABLE jobs (id text PRIMARY KEY, run_id text, status text, created_at timestamptz, lost_at timestamptz);
CREATE INDEX ON jobs (lost_at, id);
INSERT INTO jobs SELECT i, 'run-' || i, 'running', '2026-01-01', timestamptz '2026-01-01'
FROM unnest('{bomb,fine,same,other}'::text[]) AS i;
SELECT FROM ql3_attach_source('poison', 'jobs');
-- Each owner in turn claims everything there is and vanishes, but for what it settles first.
CREATE FUNCTION dies(who text, settles text DEFAULT NULL) RETURNS text LANGUAGE plpgsql AS $$
DECLARE t uuid := gen_random_uuid(); got text;
BEGIN
  SELECT string_agg(c.id, ',' ORDER BY c.id) INTO got FROM ql3.ql3_claim(who, 16, '1 min', t, '{poison}') AS c;
  IF settles IS NOT NULL THEN
    UPDATE ql3.run_recovery_controls SET claim_mark = 0 WHERE kind = 'poison' AND state = 'claimed';
    PERFORM ql3.ql3_settle('poison', settles, who, t, version, 'retry', '0')
    FROM ql3.run_recovery_controls WHERE kind = 'poison' AND id = settles;
  END IF;
  UPDATE ql3.run_recovery_controls SET expires_at = now() - interval '1 s', due_at = now() - interval '1 s'
  WHERE kind = 'poison' AND state = 'claimed';
  RETURN coalesce(got, 'nothing');
END $$;
DELETE FROM jobs WHERE id <> 'bomb';
SELECT dies('A');
SELECT dies('B');
SELECT dies('C');
SELECT dies('D');
SELECT id, reason, failure_count FROM parked WHERE kind = 'poison';
SELECT owner, disposition, result, failure_count FROM history WHERE kind = 'poison' ORDER BY judgement_id;
SELECT left(text, 58) FROM ql3_explain('poison', 'bomb') WHERE topic = 'claim';
-- Released, it starts anew.
SELECT ql3_release('poison', 'bomb', 3, 'the probe is mended');
SELECT dies('E'), dies('F');
SELECT count(*) FROM parked WHERE kind = 'poison';
DELETE FROM jobs;
-- One owner that dies often is one owner; a judgement in between ends the row; so does another incident.
INSERT INTO jobs VALUES ('same', 'run', 'running', '2026-01-01', '2026-01-01');
SELECT dies('A'), dies('A'), dies('A'), dies('A'), dies('A');
SELECT count(*) FROM parked WHERE kind = 'poison';
DELETE FROM jobs;
INSERT INTO jobs VALUES ('fine', 'run', 'running', '2026-01-01', '2026-01-01');
SELECT dies('A'), dies('B'), dies('C', 'fine'), dies('D'), dies('E'), dies('F', 'fine');
SELECT count(*) FROM parked WHERE kind = 'poison';
DELETE FROM jobs;
INSERT INTO jobs VALUES ('other', 'run', 'running', '2026-01-01', '2026-01-01');
SELECT dies('A'), dies('B');
UPDATE jobs SET run_id = 'another run' WHERE id = 'other';
SELECT dies('C'), dies('D'), dies('E');
SELECT count(*) FROM parked WHERE kind = 'poison';
SELECT dies('F');
SELECT id FROM parked WHERE kind = 'poison';
-- The superuser says how many, or that none is too many.
SELECT current_setting('ql3.max_vanished_owners'), context FROM pg_settings WHERE name = 'ql3.max_vanished_owners';
SET ql3.max_vanished_owners = 0;
SELECT ql3_release('poison', 'other', version, 'again') FROM parked WHERE id = 'other';
SELECT dies('A'), dies('B'), dies('C'), dies('D'), dies('E');
SELECT count(*) FROM parked WHERE kind = 'poison';
SET ql3.max_vanished_owners = 1;
SELECT dies('G');
SELECT id FROM parked WHERE kind = 'poison';
RESET ql3.max_vanished_owners;

-- This supervisor finishes every batch, except one that has the job named in its argument.
CREATE PROCEDURE turns(bomb text, VARIADIC owners text[]) LANGUAGE plpgsql AS $$
DECLARE who text; got text[];
BEGIN
  FOREACH who IN ARRAY owners LOOP
    got := ARRAY(SELECT id FROM ql3.ql3_claim(who, 4, '1 min', NULL, '{poison}'));
    COMMIT;
    INSERT INTO batches (size, has_bomb) VALUES (cardinality(got), bomb = ANY (got));
    DELETE FROM jobs WHERE id = ANY (got) AND bomb <> ALL (got);
    UPDATE ql3.run_recovery_controls SET expires_at = clock_timestamp(), due_at = clock_timestamp()
     WHERE kind = 'poison' AND id = ANY (got) AND bomb = ANY (got);
    COMMIT;
  END LOOP;
END $$;
CREATE TABLE batches (turn serial, size int, has_bomb boolean);
CREATE PROCEDURE fill(prefix text, count int) LANGUAGE sql AS $$
  TRUNCATE jobs, batches;
  INSERT INTO jobs SELECT prefix || n, 'run', 'running', now(), now() FROM generate_series(1, count) AS n $$;
CREATE VIEW outcome AS SELECT id, state, failure_count FROM jobs LEFT JOIN ql3.run_recovery_controls USING (id) WHERE kind = 'poison' OR kind IS NULL;
-- The first takeover is a full batch, and then the jobs come one at a time.
CALL fill('p', 4);
CALL turns('p1', VARIADIC '{A,B,C,D,E,F,G,H,I}');
SELECT array_agg(size ORDER BY turn), count(*) FILTER (WHERE has_bomb) FROM batches;
TABLE outcome;
-- With a single owner nothing is parked, but the job does not hold up those behind it.
CALL fill('q', 9);
CALL turns('q1', VARIADIC array_fill('A'::text, '{16}'));
SELECT id, state FROM outcome;
-- The expiry of a batch does not count toward max_failures.
SELECT FROM ql3_detach_source('poison');
SELECT FROM ql3_attach_source('poison', 'jobs', max_failures => 1);
CALL fill('r', 4);
CALL turns('r3', VARIADIC array_fill('A'::text, '{8}'));
TABLE outcome;
DELETE FROM ql3.run_recovery_controls WHERE kind = 'poison' AND id ~ '[0-9]';
DELETE FROM ql3.judgements WHERE kind = 'poison' AND id ~ '[0-9]';
