-- Preset for River (https://riverqueue.com). Print its SQL with: ql3 attach --preset river --dry-run
--
-- Revision: 2
-- Releases: River 0.5 and later
-- Schema: public
-- Table: river_job
-- Columns: river_job state attempt max_attempts attempted_at attempted_by scheduled_at
-- Columns: river_job finalized_at errors metadata
-- Records: ql3_river_attempts
-- View: ql3_river
-- Transition: ql3_river_put_back
-- Index: ql3_river_running (attempted_at, id) WHERE state OPERATOR(pg_catalog.=) 'running'

-- Section: notes
-- Worker identity: start each worker with "ql3 run -- COMMAND", or name its client HOST:PID.
-- In Kubernetes, River's default client ID is enough.
--   host, _ := os.Hostname()
--   river.Config{ID: fmt.Sprintf("%s:%d", host, os.Getpid()), ...}
-- Timeout: River still restarts a live job after RescueStuckJobsAfter (1 hour). Raise it and
-- JobTimeout above your longest job.
-- Limitation: SQL cannot call NextRetry or a custom retry policy. A job is requeued immediately
-- after its first death, and with River's default backoff after that.

-- Section: install
-- Include: incarnation

-- Include: deaths

-- The "ql3 run" incarnation of each attempt. Unwrapped workers write nothing here.
CREATE TABLE IF NOT EXISTS @schema@.@prefix@_attempts (
  job_id       bigint,
  attempted_at timestamptz,
  incarnation  text COLLATE "C",
  PRIMARY KEY (job_id, attempted_at)
);

-- Include: ownership

CREATE OR REPLACE VIEW @schema@.@prefix@_finished AS
SELECT a.ctid AS location
  FROM @schema@.@prefix@_attempts AS a
 WHERE NOT EXISTS (SELECT FROM @table@ AS j
                    WHERE j.id = a.job_id AND j.attempted_at = a.attempted_at
                      AND j.state = 'running');

-- Include: attempts

CREATE OR REPLACE FUNCTION @schema@.@prefix@_taken() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  INSERT INTO @schema@.@prefix@_attempts
  VALUES (NEW.id, NEW.attempted_at, @schema@.@prefix@_incarnation())
      ON CONFLICT (job_id, attempted_at) DO UPDATE SET incarnation = NULL;
  IF random() < 1.0 / 128 THEN
    PERFORM @schema@.@prefix@_prune();
  END IF;
  RETURN NULL;
END $$;

DROP TRIGGER IF EXISTS ql3_taken ON @table@;
CREATE TRIGGER ql3_taken AFTER UPDATE OF attempted_at ON @table@
  FOR EACH ROW
  WHEN (current_setting('application_name') LIKE 'ql3:%'
        AND NEW.state = 'running' AND OLD.state <> 'running' AND NEW.attempted_at IS NOT NULL)
  EXECUTE FUNCTION @schema@.@prefix@_taken();

-- Include: truncate

-- Running jobs. Built-in probes parse worker_name; host and pid are for custom probes.
-- River's default client ID is the host, cut to 60 bytes, and a timestamp.
CREATE OR REPLACE VIEW @source@ AS
SELECT j.id,
       j.attempt AS run_id,
       j.state AS status,
       j.created_at,
       j.attempted_at AS lost_at,
       j.attempted_at AS started_at,
       j.kind AS job_kind,
       CASE WHEN p.has_pid THEN split_part(w.name, ':', 1)
            WHEN strpos(w.name, '_') BETWEEN 2 AND 60
             AND substr(w.name, strpos(w.name, '_')) LIKE '!_2___!___!___T%' ESCAPE '!'
            THEN split_part(w.name, '_', 1)
       END AS host,
       CASE WHEN p.has_pid THEN split_part(w.name, ':', 2)::integer END AS pid,
       w.name AS worker_name,
       a.incarnation,
       i.incarnation_state,
       i.incarnation_status
  FROM @table@ AS j
 CROSS JOIN LATERAL (SELECT j.attempted_by[cardinality(j.attempted_by)]) AS w (name)
 CROSS JOIN LATERAL (SELECT octet_length(split_part(w.name, ':', 2)) <@ int4range(1, 10)
                        AND translate(split_part(w.name, ':', 2), '0123456789', '') = ''
                        AND w.name NOT LIKE '%:%:%') AS p (has_pid)
  LEFT JOIN @schema@.@prefix@_attempts AS a ON a.job_id = j.id AND a.attempted_at = j.attempted_at
  LEFT JOIN @schema@.@prefix@_incarnation_states AS i ON i.incarnation = a.incarnation
 WHERE j.state = 'running' AND j.attempted_at IS NOT NULL;

-- Cancels, discards or retries the job as River's JobRescuer does.
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  queue constant text := 'default';  -- for a table without this column
  channel constant text := (parse_ident('@schema@.river_job'))[1] || '.river_insert';
  job record;
  death @schema@.@prefix@_deaths;
BEGIN
  SELECT id, queue, state, attempt, max_attempts, scheduled_at, finalized_at, errors, metadata
    INTO job
    FROM @table@
   WHERE id = judged_id::bigint AND state = 'running'
     AND attempt = judged_run::integer AND attempted_at = judged_lost_at
     FOR UPDATE;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  death := @schema@.@prefix@_count_death(judged_id, job.attempt >= job.max_attempts);

  job.errors := array_append(job.errors, jsonb_build_object(
    'at', now(), 'attempt', job.attempt, 'error', 'worker died', 'trace', evidence::text));
  job.metadata := job.metadata
    || CASE WHEN jsonb_typeof(job.metadata -> 'river:rescue_count') = 'number'
            THEN jsonb_build_object('river:rescue_count',
                                    (job.metadata ->> 'river:rescue_count')::numeric + 1)
            ELSE '{"river:rescue_count": 1}'
       END;

  IF job.metadata ->> 'cancel_attempted_at' IS NOT NULL THEN
    job.state := 'cancelled';
    job.finalized_at := now();
  ELSIF death.failed THEN
    job.state := 'discarded';
    job.finalized_at := now();
  ELSIF death.deaths = 1 THEN
    job.state := 'available';
    job.scheduled_at := now();
    -- PostgreSQL rejects a longer channel name, so River cannot be listening on one.
    IF octet_length(channel) < 64 THEN
      PERFORM pg_notify(channel, format('{"queue": %s}', to_json(job.queue)));
    END IF;
  ELSE
    job.state := 'retryable';
    job.scheduled_at := now() + least(cardinality(job.errors), 300) ^ 4
                                * (0.9 + 0.2 * random()) * interval '1 second';
  END IF;

  UPDATE @table@
     SET state = job.state,
         scheduled_at = job.scheduled_at,
         finalized_at = job.finalized_at,
         errors = job.errors,
         metadata = job.metadata
   WHERE id = job.id;
  RETURN true;
END $$;

-- Section: remove
-- Include: remove
