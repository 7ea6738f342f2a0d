-- What the topics share; it has to run before any of them.
\set ECHO none
SET client_min_messages = warning;
-- test/run can ask for an earlier version.
\set catalog `echo "$QL3_CATALOG"`
CREATE EXTENSION IF NOT EXISTS ql3 :catalog;

-- Begins a topic: the sources and schemas of those before it go, and it gets a schema, t_NAME, in front of its search path.
-- Its tokens begin with `tokens`, so that a topic can look for them in the tables, where only digests may be.
CREATE FUNCTION topic(name text, tokens text DEFAULT NULL) RETURNS void LANGUAGE plpgsql AS $$
DECLARE gone text;
BEGIN
  PERFORM set_config('client_min_messages', 'warning', true);
  PERFORM ql3.ql3_detach_source(kind) FROM ql3.recovery_sources WHERE attached AND kind <> 'dispatch';
  FOR gone IN SELECT nspname FROM pg_namespace WHERE nspname LIKE 't\_%' LOOP
    EXECUTE format('DROP SCHEMA %I CASCADE', gone);
  END LOOP;
  EXECUTE format('CREATE SCHEMA t_%s', name);
  PERFORM set_config('search_path', format('t_%s, ql3, public', name), false), set_config('timezone', 'UTC', false),
          set_config('datestyle', 'ISO', false), set_config('intervalstyle', 'postgres', false);
  EXECUTE format('CREATE FUNCTION tok(n int) RETURNS uuid LANGUAGE sql IMMUTABLE AS '
                 '$f$ SELECT (''%s-0000-4000-8000-'' || lpad(n::text, 12, ''0''))::uuid $f$', coalesce(tokens, left(md5(name), 8)));
END $$;

-- The same with a source: the lost among its jobs, and what became of them.
CREATE FUNCTION topic_with_jobs(name text, tokens text DEFAULT NULL) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM public.topic(name, tokens);
  CREATE TABLE jobs (id text PRIMARY KEY, run_id text NOT NULL, status text NOT NULL, lost_at timestamptz NOT NULL, memo text);
  CREATE INDEX ON jobs (lost_at, id) WHERE status = 'running';
  CREATE VIEW lost AS
  SELECT id, run_id, status, lost_at - interval '1 h' AS created_at, lost_at, memo
  FROM jobs WHERE status = 'running' AND lost_at <= statement_timestamp();
  EXECUTE format('CREATE VIEW control AS SELECT id, state, owner, version, expires_at IS NOT NULL AS leased, '
                 'next_claim_at IS NOT NULL AS waits, failure_count FROM ql3.run_recovery_controls WHERE kind = %L', name);
END $$;

-- Lists targets, each lost a minute after the one before.
SET check_function_bodies = off;
CREATE FUNCTION list(VARIADIC ids text[]) RETURNS void LANGUAGE sql AS $$
INSERT INTO jobs
SELECT i, 'run-' || left(i, 99), 'running',
       timestamptz '2026-01-01' + ((SELECT count(*) FROM jobs) + n) * interval '1 min'
FROM unnest(ids) WITH ORDINALITY AS u (i, n) $$;

-- Waits for the database's own clock to pass a short lease or next claim time of the topic's own kind.
CREATE FUNCTION pass_time(target text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE until timestamptz;
BEGIN
  SELECT greatest(expires_at, next_claim_at) INTO until
  FROM ql3.run_recovery_controls WHERE 't_' || kind = current_schema() AND id = target;
  IF until > clock_timestamp() + interval '10 s' THEN RAISE '% has a long time to go', target; END IF;
  WHILE until >= clock_timestamp() LOOP PERFORM pg_sleep(0.02); END LOOP;
END $$;

-- The first default backoff lasts about a second. This extends those of the topic's kind, so that none ends by itself.
CREATE FUNCTION extend_backoffs() RETURNS void LANGUAGE sql AS $$
UPDATE ql3.run_recovery_controls SET next_claim_at = next_claim_at + interval '4 min', due_at = due_at + interval '4 min'
 WHERE 't_' || kind = current_schema() AND next_claim_at < now() + interval '1 min' $$;

-- The first column of what a statement answers, or its SQLSTATE.
CREATE FUNCTION code(q text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE r text;
BEGIN EXECUTE q INTO r; RETURN coalesce(r, 'ok');
EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE;
END $$;
