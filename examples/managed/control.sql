-- Run it in a small PostgreSQL of ql3's own, as its superuser, with MANAGED_HOST, _PORT, _DBNAME and _PASSWORD set. The lost
-- jobs are copied here and judged here, and pull() puts the real ones back: no claim and no conclusion waits for the wire.
\set ON_ERROR_STOP on
\set host `echo "$MANAGED_HOST"`
\set port `echo "$MANAGED_PORT"`
\set dbname `echo "$MANAGED_DBNAME"`
\set password `echo "$MANAGED_PASSWORD"`
CREATE EXTENSION IF NOT EXISTS ql3;
CREATE EXTENSION IF NOT EXISTS postgres_fdw;
CREATE ROLE managed LOGIN PASSWORD :'password';
CREATE SCHEMA managed AUTHORIZATION managed;
CREATE SERVER managed FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host :'host', port :'port', dbname :'dbname',
  use_remote_estimate 'true', fetch_size '10000',
  connect_timeout '2', tcp_user_timeout '2000', keepalives_idle '1', keepalives_interval '1', keepalives_count '2',
  -- With row_security off, a policy that could hide jobs is an error. Remove it if a policy shows all rows to the role ql3.
  options '-c row_security=off -c lock_timeout=100ms -c statement_timeout=5s -c idle_in_transaction_session_timeout=10s');
GRANT USAGE ON FOREIGN SERVER managed TO managed;
CREATE USER MAPPING FOR managed SERVER managed OPTIONS (user 'ql3', password :'password');

SET ROLE managed;
CREATE FOREIGN TABLE managed.jobs (id bigint, attempt int, status text, pid int, lease_expires_at timestamptz)
  SERVER managed OPTIONS (schema_name 'public');
CREATE TABLE managed.copies (id bigint PRIMARY KEY, attempt int, status text, pid int, lost_at timestamptz, verdict text);
CREATE INDEX ON managed.copies (lost_at, id) WHERE verdict IS NULL;
CREATE TABLE managed.pulled AS SELECT now() AS at;

-- A copy that nobody renews any more says nothing: the source is blind then, not empty.
CREATE FUNCTION managed.is_fresh() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE last timestamptz := (SELECT at FROM managed.pulled);
BEGIN
  IF last BETWEEN clock_timestamp() - interval '10 s' AND clock_timestamp() + interval '10 s' THEN RETURN true; END IF;
  RAISE 'the lost jobs were last pulled at %', last;
END $$;

CREATE VIEW managed.lost_jobs AS
SELECT id, attempt AS run_id, status, lost_at AS created_at, lost_at, pid FROM managed.copies
 WHERE verdict IS NULL AND managed.is_fresh();

CREATE FUNCTION managed.job_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  UPDATE managed.copies SET verdict = job_lost.verdict WHERE id = judged_id::bigint AND attempt = judged_run::int
     AND lost_at = judged_lost_at AND copies.verdict IS NULL AND job_lost.verdict = 'not_running' RETURNING true $$;

-- Puts these jobs back, each only if it is still the attempt that was judged, and answers which are dealt with. One
-- that is locked or refused costs itself: the others are tried without it.
CREATE FUNCTION managed.put_back(judged managed.copies[]) RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
  half int := cardinality(judged) / 2;
  ids bigint[] := ARRAY(SELECT id FROM unnest(judged));
  attempts int[] := ARRAY(SELECT attempt FROM unnest(judged));
  times timestamptz[] := ARRAY(SELECT lost_at FROM unnest(judged));
BEGIN
  IF judged = '{}' THEN RETURN ids; END IF;
  UPDATE managed.jobs SET status = 'queued' WHERE id = ANY (ids) AND status = 'running'
     AND attempt = attempts[array_position(ids, id)] AND lease_expires_at = times[array_position(ids, id)];
  PERFORM FROM managed.jobs WHERE id = ANY (ids) AND status = 'running'
     AND attempt = attempts[array_position(ids, id)] AND lease_expires_at = times[array_position(ids, id)];
  IF FOUND THEN RAISE 'a trigger, rule or policy skipped the update'; END IF;
  RETURN ids;
EXCEPTION WHEN OTHERS THEN
  IF left(SQLSTATE, 2) IN ('08', '25', '57', 'HV') THEN RAISE; END IF;  -- the server, not a job
  IF half = 0 THEN RAISE WARNING 'job % waits: %', ids[1], SQLERRM; RETURN '{}'; END IF;
  RETURN managed.put_back(judged[:half]) || managed.put_back(judged[half + 1:]);
END $$;

-- Carries decisions there and lost jobs here, the oldest first, page after page to the last: none hides another. Called
-- every second. Nothing is locked here while the managed server is waited for.
CREATE PROCEDURE managed.pull() LANGUAGE plpgsql AS $$
DECLARE
  begun timestamptz; done bigint[]; page managed.copies[]; last managed.copies;
  judged managed.copies[]; failed bigint[] := '{}';
  since_at timestamptz := '-infinity'; since_id bigint := 0;
BEGIN
  LOOP
    begun := clock_timestamp();
    judged := ARRAY(SELECT c FROM managed.copies AS c WHERE verdict IS NOT NULL AND id <> ALL (failed) ORDER BY random() LIMIT 1000);
    done := managed.put_back(judged);
    failed := failed || ARRAY(SELECT id FROM unnest(judged) WHERE id <> ALL (done));
    page := ARRAY(SELECT ROW(id, attempt, status, pid, lease_expires_at, NULL)::managed.copies FROM (
      SELECT * FROM managed.jobs WHERE status = 'running' AND lease_expires_at <= begun AND lease_expires_at >= since_at
         AND (lease_expires_at > since_at OR id > since_id) ORDER BY lease_expires_at, id LIMIT 10000) AS j);
    last := page[10000];
    COMMIT;
    -- After a burst of lost jobs the statistics still show few copies, and nested loops would take quadratic time.
    SET LOCAL enable_nestloop = off;
    DELETE FROM managed.copies WHERE id = ANY (done) AND verdict IS NOT NULL;
    DELETE FROM managed.copies AS c WHERE verdict IS NULL AND (lost_at, id) > (since_at, since_id)
       AND (last IS NULL OR (lost_at, id) <= (last.lost_at, last.id))
       AND NOT EXISTS (SELECT FROM unnest(page) AS p WHERE p.id = c.id);
    INSERT INTO managed.copies SELECT p.* FROM unnest(page) AS p WHERE NOT EXISTS (
      SELECT FROM managed.copies AS c WHERE (c.id, c.attempt, c.lost_at) = (p.id, p.attempt, p.lost_at))
      ON CONFLICT (id) DO UPDATE SET (attempt, status, pid, lost_at, verdict)
        = (EXCLUDED.attempt, EXCLUDED.status, EXCLUDED.pid, EXCLUDED.lost_at, NULL);
    UPDATE managed.pulled SET at = greatest(at, begun);
    COMMIT;
    EXIT WHEN done = '{}' AND last IS NULL;
    since_at := coalesce(last.lost_at, since_at); since_id := coalesce(last.id, since_id);
  END LOOP;
  IF failed <> '{}' THEN
    RAISE 'could not requeue % jobs, including %', cardinality(failed), failed[:10]
      USING HINT = 'The warnings give the reasons. The next pull tries again.';
  END IF;
END $$;

RESET ROLE;
SELECT ql3.ql3_attach_source('job', 'managed.lost_jobs', 'managed.job_lost(text,text,timestamptz,text,jsonb)');
