-- Preset for Oban (https://github.com/oban-bg/oban).
-- Print its SQL with: ql3 attach --preset oban --dry-run
--
-- Revision: 2
-- Releases: Oban 2, migration 9 and later
-- Schema: public
-- Table: oban_jobs
-- Columns: oban_jobs state attempt max_attempts attempted_at attempted_by inserted_at
-- Columns: oban_jobs discarded_at errors
-- Records: ql3_oban_attempts
-- View: ql3_oban
-- Transition: ql3_oban_put_back
-- Index: ql3_oban_executing ((attempted_at AT TIME ZONE 'UTC'), id)
-- Index: WHERE state OPERATOR(pg_catalog.=) 'executing'

-- Section: notes
-- Worker identity: name each node HOST:PID in config/runtime.exs. In Kubernetes, the default name
-- is enough.
--   config :my_app, Oban, node: "#{elem(:inet.gethostname(), 1)}:#{System.pid()}"
-- Or start each node with "ql3 run -- COMMAND", and pass its tag to the repo:
--   parameters: [application_name: System.get_env("PGAPPNAME", "")]
-- Timeout: the Lifeline plugin, if enabled, still restarts a live job after rescue_after (1 hour).
-- Raise it above your longest job.
-- Limitation: SQL cannot call a worker's backoff/1. A job is requeued immediately after its first
-- death, and with Oban's default backoff after that. Only Oban.Notifiers.Postgres receives the
-- wake-up notification.

-- Section: install
-- Include: incarnation

-- Include: deaths

-- Each attempt's "ql3 run" incarnation, and its start by the database's clock. Oban takes
-- attempted_at from the node's clock.
CREATE TABLE IF NOT EXISTS @schema@.@prefix@_attempts (
  job_id       bigint,
  attempted_at timestamptz,
  taken_at     timestamptz NOT NULL,
  incarnation  text COLLATE "C",
  PRIMARY KEY (job_id, attempted_at)
);

-- Include: ownership

CREATE OR REPLACE VIEW @schema@.@prefix@_finished AS
SELECT a.ctid AS location
  FROM @schema@.@prefix@_attempts AS a
 WHERE NOT EXISTS (SELECT FROM @table@ AS j
                    WHERE j.id = a.job_id AND j.attempted_at AT TIME ZONE 'UTC' = a.attempted_at
                      AND j.state = 'executing');

-- Include: attempts

CREATE OR REPLACE FUNCTION @schema@.@prefix@_taken() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  INSERT INTO @schema@.@prefix@_attempts
  VALUES (NEW.id, NEW.attempted_at AT TIME ZONE 'UTC', now(),
          CASE WHEN current_setting('application_name') LIKE 'ql3:%'
               THEN @schema@.@prefix@_incarnation() END)
      ON CONFLICT (job_id, attempted_at)
      DO UPDATE SET taken_at = excluded.taken_at, incarnation = excluded.incarnation;
  IF random() < 1.0 / 128 THEN
    PERFORM @schema@.@prefix@_prune();
  END IF;
  RETURN NULL;
END $$;

DROP TRIGGER IF EXISTS ql3_taken ON @table@;
CREATE TRIGGER ql3_taken AFTER UPDATE OF attempted_at ON @table@
  FOR EACH ROW
  WHEN (NEW.state = 'executing' AND OLD.state <> 'executing' AND NEW.attempted_at IS NOT NULL)
  EXECUTE FUNCTION @schema@.@prefix@_taken();

-- Include: truncate

-- Running jobs. Built-in probes parse worker_name; host and pid are for custom probes.
CREATE OR REPLACE VIEW @source@ AS
SELECT j.id,
       j.attempt AS run_id,
       j.state AS status,
       j.inserted_at AT TIME ZONE 'UTC' AS created_at,
       j.attempted_at AT TIME ZONE 'UTC' AS lost_at,
       coalesce(a.taken_at, j.attempted_at AT TIME ZONE 'UTC') AS started_at,
       j.worker AS job_kind,
       CASE WHEN p.has_pid THEN split_part(w.name, ':', 1)
            ELSE substr(w.name, strpos(w.name, '@') + 1)
       END AS host,
       CASE WHEN p.has_pid THEN split_part(w.name, ':', 2)::integer END AS pid,
       w.name AS worker_name,
       a.incarnation,
       i.incarnation_state,
       i.incarnation_status
  FROM @table@ AS j
 CROSS JOIN LATERAL (SELECT j.attempted_by[1]::text) AS w (name)
 CROSS JOIN LATERAL (SELECT octet_length(split_part(w.name, ':', 2)) <@ int4range(1, 10)
                        AND translate(split_part(w.name, ':', 2), '0123456789', '') = ''
                        AND w.name NOT LIKE '%:%:%') AS p (has_pid)
  LEFT JOIN @schema@.@prefix@_attempts AS a
         ON a.job_id = j.id AND a.attempted_at = j.attempted_at AT TIME ZONE 'UTC'
  LEFT JOIN @schema@.@prefix@_incarnation_states AS i ON i.incarnation = a.incarnation
 WHERE j.state = 'executing' AND j.attempted_at IS NOT NULL;

-- Requeues or discards the job as the Lifeline plugin does, with backoff from the second death.
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  utc_now constant timestamp := now() AT TIME ZONE 'UTC';
  job record;
  death record;
  exponent integer;
BEGIN
  UPDATE @table@
     SET errors = array_append(errors, jsonb_build_object(
           'at', now(), 'attempt', attempt, 'error', concat('worker died: ', evidence)))
   WHERE id = judged_id::bigint AND state = 'executing'
     AND attempt = judged_run::integer AND attempted_at AT TIME ZONE 'UTC' = judged_lost_at
  RETURNING * INTO job;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  death := @schema@.@prefix@_count_death(judged_id, job.attempt >= job.max_attempts);

  IF death.failed THEN
    UPDATE @table@ SET state = 'discarded', discarded_at = utc_now WHERE id = job.id;
  ELSIF death.deaths = 1 THEN
    UPDATE @table@ SET state = 'available' WHERE id = job.id;
    -- Idle nodes fetch only when notified, and the leader that notifies them may be the dead node.
    PERFORM pg_notify(channel, jsonb_build_object('queue', to_jsonb(job) -> 'queue')::text)
       FROM concat((parse_ident('@schema@.oban_jobs'))[1], '.oban_insert') AS channel
      WHERE octet_length(channel) < 64;
  ELSE
    exponent := round(job.attempt * 20.0 / greatest(job.max_attempts, 20));
    UPDATE @table@
       SET state = 'retryable',
           scheduled_at = utc_now + (15 + 2 ^ exponent) * (1 + random() / 10) * interval '1 second'
     WHERE id = job.id;
  END IF;
  RETURN true;
END $$;

-- Section: remove
-- Include: remove
