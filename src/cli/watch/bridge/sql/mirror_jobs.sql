-- The mirror of the jobs, and the verdicts on their way to the queue's database.

-- An outdated mirror is unreadable, never empty.
CREATE OR REPLACE FUNCTION ql3_watch.is_current(job_kind text) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  pull ql3_watch.pulls;
BEGIN
  SELECT * INTO pull FROM ql3_watch.pulls WHERE kind = job_kind;
  IF pull.error IS NOT NULL THEN
    RAISE 'cannot read the queue: %', pull.error;
  ELSIF (abs(extract(epoch FROM clock_timestamp() - pull.pulled_at)) < 30) IS NOT TRUE THEN
    RAISE '"ql3 watch" has not read the queue in the last 30 seconds';
  END IF;
  RETURN true;
END $$;

CREATE OR REPLACE FUNCTION ql3_watch.decide(text, text, text, timestamptz, text, jsonb)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  job record;
BEGIN
  -- Only the primary key may be used: thousands of jobs can have the same lost_at.
  UPDATE ql3_watch.jobs
     SET verdict = $5, evidence = $6, decided_at = clock_timestamp(), sent = false
   WHERE kind = $1 AND id = $2 AND (run_id = $3 AND lost_at = $4 AND verdict IS NULL) IS TRUE
  RETURNING error, failed_at INTO job;
  -- This puts the error of the real transition into the job's history.
  IF job.failed_at BETWEEN now() - interval '5 s' AND clock_timestamp() THEN
    RAISE '%', job.error;
  END IF;
  RETURN FOUND;
END $$;

CREATE OR REPLACE FUNCTION ql3_watch.store(job_kind text, fresh jsonb, gone bigint[])
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  INSERT INTO ql3_watch.jobs AS j
  SELECT job_kind, f.id, f.run_id, f.status, f.created_at, f.lost_at, f.source, f.hash
    FROM jsonb_populate_recordset(NULL::ql3_watch.jobs, fresh) AS f
      ON CONFLICT (id, kind) DO UPDATE
     SET run_id = excluded.run_id, status = excluded.status, created_at = excluded.created_at,
         lost_at = excluded.lost_at, source = excluded.source, hash = excluded.hash
   WHERE j.hash <> excluded.hash AND j.verdict IS NULL;  -- a verdict stays with its attempt
  IF gone <> '{}' THEN
    DELETE FROM ql3_watch.jobs
     WHERE kind = job_kind AND verdict IS NULL AND (hash IN (SELECT unnest(gone))) IS TRUE;
  END IF;
END $$;

-- Each verdict is returned once. Without ids: those that no supervisor is about to send.
CREATE OR REPLACE FUNCTION ql3_watch.take_verdicts(job_kind text, ids text[])
RETURNS jsonb LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  UPDATE ql3_watch.jobs SET verdict = NULL
   WHERE kind = job_kind AND verdict IS NOT NULL
     AND decided_at NOT BETWEEN now() - interval '15 s' AND clock_timestamp();
  WITH taken AS (
    UPDATE ql3_watch.jobs SET sent = true
     WHERE kind = job_kind AND verdict IS NOT NULL AND NOT sent
       AND coalesce(id = ANY (ids), evidence ? 'operator' OR decided_at < now() - interval '2 s')
    RETURNING id, run_id, lost_at, verdict, evidence)
  SELECT jsonb_agg(taken ORDER BY id) FROM taken
$$;

-- A verdict is never sent again. If it was not applied, the job gets a new check.
CREATE OR REPLACE FUNCTION ql3_watch.finish(job_kind text, verdicts jsonb, results jsonb)
RETURNS TABLE (job_id text, outcome text, problem text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  by_operator boolean;
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  FOR job_id, by_operator IN
    SELECT v ->> 'id', v -> 'evidence' ? 'operator' FROM jsonb_array_elements(verdicts) AS v
  LOOP
    outcome := coalesce(results -> job_id ->> 0, 'unconfirmed');
    problem := results -> job_id ->> 1;
    IF outcome = 'applied' THEN
      DELETE FROM ql3_watch.jobs WHERE kind = job_kind AND id = job_id;
    ELSE
      UPDATE ql3_watch.jobs
         SET verdict = NULL, error = problem, failed_at = CASE outcome WHEN 'failed' THEN now() END
       WHERE kind = job_kind AND id = job_id;
    END IF;
    IF by_operator THEN
      UPDATE ql3_watch.requests
         SET result = concat_ws(': ', outcome, problem)
       WHERE kind = job_kind AND id = job_id AND result IS NULL;
    END IF;
    RETURN NEXT;
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION ql3_watch.attach(job_kind text, queue uuid, extra text[],
    has_start_time boolean, is_private boolean) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  attached constant boolean := job_kind IN (SELECT kind FROM ql3.ql3_kinds());
  known ql3_watch.kinds;
  listing text;
  query text;
BEGIN
  IF is_private AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgname = 'ql3_retract') THEN
    CREATE TRIGGER ql3_retract AFTER UPDATE OF verdict ON ql3_watch.jobs FOR EACH ROW
      WHEN (OLD.verdict IS NOT NULL AND NEW.verdict IS NULL) EXECUTE FUNCTION ql3_cache.retract();
  END IF;
  SELECT format('SELECT id, run_id, status, created_at, lost_at%s FROM ql3_watch.jobs'
                ' WHERE kind = %2$L AND verdict IS NULL',
                string_agg(format(CASE WHEN name = 'started_at' AND has_start_time
                                       THEN ', (source ->> %1$L)::timestamptz AS %1$I'
                                       ELSE ', nullif(source -> %1$L, ''null'') AS %1$I' END,
                                  name), ''), job_kind)
    INTO listing FROM unnest(extra) AS name;
  -- This identifies the view. It has the form of revision 1, so that an upgrade detaches nothing.
  query := format('%s AND ql3_watch.is_current(%L)', listing, job_kind);
  SELECT * INTO known FROM ql3_watch.kinds WHERE kind = job_kind;
  IF attached AND known.registration IS DISTINCT FROM queue AND NOT is_private THEN
    RAISE object_in_use USING
      MESSAGE = format('kind %s of the control database belongs to another queue', job_kind),
      HINT = 'Detach it there, or use another control database.';
  ELSIF attached AND (known.registration, known.definition) = (queue, query) THEN
    RETURN;
  ELSIF attached THEN
    PERFORM ql3.ql3_detach_source(job_kind);
  END IF;

  DELETE FROM ql3_watch.jobs WHERE kind = job_kind;
  DELETE FROM ql3_watch.kinds WHERE kind = job_kind;
  INSERT INTO ql3_watch.kinds VALUES (job_kind, queue, query);
  DELETE FROM ql3_watch.pulls WHERE kind = job_kind;
  INSERT INTO ql3_watch.pulls VALUES (job_kind, now());  -- attaching reads the view
  EXECUTE format($create$
    DROP VIEW IF EXISTS ql3_mirror.%1$I;
    -- As a subquery, it runs once for a batch of lookups.
    CREATE VIEW ql3_mirror.%1$I AS %2$s AND (SELECT ql3_watch.is_current(%1$L));
    CREATE OR REPLACE FUNCTION ql3_mirror.%1$I(
      judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
    RETURNS boolean LANGUAGE plpgsql SET enable_seqscan = off
    AS $body$ BEGIN
      IF verdict IN ('running', 'unknown') THEN RETURN false; END IF;
      RETURN ql3_watch.decide(%1$L, $1, $2, $3, $4, $5);
    END $body$
    $create$, job_kind, listing);
  PERFORM ql3.ql3_attach_source(
    job_kind, format('ql3_mirror.%I', job_kind)::regclass,
    format('ql3_mirror.%I(text,text,timestamptz,text,jsonb)', job_kind)::regprocedure);
  DELETE FROM ql3_watch.pulls WHERE kind = job_kind;
END $$;
