-- Preset for River (https://riverqueue.com). Print its SQL with: ql3 attach --preset river --dry-run
--
-- Revision: 5
-- Releases: River 0.5 and later
-- Schema: public
-- Table: river_job
-- Columns: river_job id:integer state attempt:integer max_attempts:integer kind errors:jsonb[]
-- Columns: river_job attempted_at:timestamptz attempted_by:text[] metadata:jsonb
-- Columns: river_job created_at scheduled_at finalized_at
-- Records: ql3_river_attempts
-- View: ql3_river
-- Transition: ql3_river_put_back
-- Form: trigger
-- Index: ql3_river_started (state, attempted_at, id)
-- Index: WHERE attempted_at IS NOT NULL AND finalized_at IS NULL
-- Form: any
-- Worker: attempted_by
-- Retired: ql3_river_running ql3_river_finished

-- Section: notes
-- Form: trigger
-- Worker identity: start each worker with "ql3 run --presume-dead 60s -- COMMAND", or name its client
-- HOST:PID.
-- In Kubernetes, River's default client ID is enough.
--   host, _ := os.Hostname()
--   river.Config{ID: fmt.Sprintf("%s:%d", host, os.Getpid()), ...}
-- A name of the form HOST:PORT, such as web:8080, cannot be told from HOST:PID. ql3 would find no
-- such process, and requeue a live job. Use that form for nothing else.
-- Form: column
-- Worker identity: start each worker with "ql3 run --presume-dead 60s -- COMMAND", and put the
-- environment variable QL3_WORKER in its client ID. Each client needs an ID of its own.
--   river.Config{ID: os.Getenv("QL3_WORKER"), ...}
-- Form: any
-- Timeout: River still restarts a live job after RescueStuckJobsAfter (1 hour). Once every worker
-- has --presume-dead, raise it and JobTimeout above your longest job.
-- Limitation: SQL cannot call NextRetry or a custom retry policy. A job is requeued immediately
-- after its first death, and with River's default backoff after that.

-- An unwrapped session runs the trigger only until it has taken a job.
-- Define: when
WHEN (current_setting('application_name') LIKE 'ql3:%'
        OR concat(current_setting('@cache@_names', true)) = '')

-- Define: taker_name
NEW.attempted_by[pg_catalog.cardinality(NEW.attempted_by)]::pg_catalog.text

-- Define: prepare
    IF (worker[1] OPERATOR(pg_catalog.~~) 'ql3:%') IS NOT TRUE THEN
      RETURN NULL;
    END IF;

-- Define: taken
NEW.state OPERATOR(pg_catalog.=) 'running' AND OLD.state OPERATOR(pg_catalog.<>) 'running'
        AND NEW.attempted_at IS NOT NULL

-- Define: record
INSERT INTO @home@.@records@
      SELECT NEW.id, NEW.attempted_at, worker[2], pg_catalog.statement_timestamp()
       WHERE @reparse@
          ON CONFLICT (job_id, attempted_at) DO UPDATE SET incarnation = NULL

-- Define: finished
NOT EXISTS (SELECT FROM @table@ AS j
             WHERE j.id = a.job_id AND j.attempted_at = a.attempted_at
               AND j.state = 'running' AND j.finalized_at IS NULL)

-- Define: later_columns
, incarnation_host text

-- Define: source_columns
id bigint, run_id smallint, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, host text, pid integer, worker_name text

-- Built-in probes parse worker_name; host and pid are for custom probes.
-- River's default client ID is the host, cut to 60 bytes, and a timestamp.
-- Define: job_values
j.id::bigint,
       j.attempt::smallint,
       j.state::text,
       j.created_at,
       j.attempted_at,
       j.attempted_at,
       j.kind::text,
       CASE WHEN p.has_pid THEN split_part(w.name, ':', 1)
            WHEN strpos(w.name, '_') BETWEEN 2 AND 60
             AND substr(w.name, strpos(w.name, '_')) LIKE '!_2___!___!___T%' ESCAPE '!'
            THEN split_part(w.name, '_', 1)
       END,
       CASE WHEN p.has_pid THEN split_part(w.name, ':', 2)::integer END,
       w.name

-- Define: job_relation
@table@ AS j
 CROSS JOIN LATERAL (SELECT @worker_name@) AS w (name)
 CROSS JOIN LATERAL (SELECT octet_length(split_part(w.name, ':', 2)) <@ int4range(1, 10)
                        AND translate(split_part(w.name, ':', 2), '0123456789', '') = ''
                        AND w.name NOT LIKE '%:%:%') AS p (has_pid)

-- Define: is_running
j.state = 'running' AND j.attempted_at IS NOT NULL AND j.finalized_at IS NULL

-- Define: worker_name
j.attempted_by[cardinality(j.attempted_by)]::text

-- Define: worker_column
'attempted_by'

-- Define: start_time
j.attempted_at

-- Form: trigger
-- Define: running
SELECT @job_values@,
       @incarnation_columns@,
       i.incarnation_host
  FROM @job_relation@
  LEFT JOIN @home@.@records@ AS a ON a.job_id = j.id AND a.attempted_at = j.attempted_at
  LEFT JOIN @home@.@prefix@_incarnation_states AS i ON i.incarnation = a.incarnation
 WHERE @is_running@
-- Form: any

-- Section: install
-- Include: relocate

-- Form: trigger
-- The "ql3 run" incarnation of each attempt. Unwrapped workers write nothing here.
CREATE TABLE IF NOT EXISTS @home@.@records@ (
  job_id       bigint,
  attempted_at timestamptz,
  incarnation  text COLLATE "C",
  PRIMARY KEY (job_id, attempted_at)
);
ALTER TABLE @home@.@records@ ADD COLUMN IF NOT EXISTS taken_at timestamptz;

-- Include: record

-- Form: column
-- Include: column
-- Form: any
-- Include: source

-- Include: stops

-- Cancels, discards or retries the job as River's JobRescuer does.
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  queue constant text := 'default';  -- for a table without this column
  channel constant text := (parse_ident('@schema@.river_job'))[1] || '.river_insert';
  job record;
  stop text;
  death @home@.@prefix@_deaths;
  fate text;
BEGIN
  @check_presumption@;
  SELECT id::bigint, queue::text, state::text, attempt::integer, max_attempts::integer,
         scheduled_at::timestamptz, finalized_at::timestamptz, errors::jsonb[], metadata::jsonb
    INTO job
    FROM @table@
   WHERE id = judged_id::bigint AND state = 'running'
     AND attempt = judged_run::integer AND attempted_at = judged_lost_at
     FOR UPDATE;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  stop := @stop_effect@;
  death := @home@.@prefix@_count_death(judged_id, job.attempt >= job.max_attempts, stop);

  -- River's backoff grows with the number of errors, so a spared job gets none.
  IF death.deaths = 0 AND NOT death.failed THEN
    UPDATE @table@ SET max_attempts = max_attempts + 1 WHERE id = job.id AND max_attempts < 32767;
  ELSE
    job.errors := array_append(job.errors, jsonb_build_object(
      'at', now(), 'attempt', job.attempt, 'error', 'worker died', 'trace', evidence::text));
    job.metadata := job.metadata
      || CASE WHEN jsonb_typeof(job.metadata -> 'river:rescue_count') = 'number'
              THEN jsonb_build_object('river:rescue_count',
                                      (job.metadata ->> 'river:rescue_count')::numeric + 1)
              ELSE '{"river:rescue_count": 1}'
         END;
  END IF;

  IF job.metadata ->> 'cancel_attempted_at' IS NOT NULL THEN
    job.state := 'cancelled';
    job.finalized_at := now();
  ELSIF death.failed THEN
    job.state := 'discarded';
    job.finalized_at := now();
  ELSIF death.deaths <= 1 THEN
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
     SET state = CASE WHEN job.state = 'cancelled' THEN 'cancelled'
                      WHEN job.state = 'discarded' THEN 'discarded'
                      WHEN job.state = 'available' THEN 'available'
                      WHEN job.state = 'retryable' THEN 'retryable'
                      ELSE state  -- gives the labels the column's type
                 END,
         scheduled_at = job.scheduled_at,
         finalized_at = job.finalized_at,
         errors = job.errors,
         metadata = job.metadata
   WHERE id = job.id;
  IF stop IS NOT NULL OR job.finalized_at IS NOT NULL THEN
    PERFORM @home@.@prefix@_note_outcome(judged_id, judged_run, judged_lost_at,
                                         job.finalized_at IS NULL);
  END IF;
  fate := CASE job.state
            WHEN 'available' THEN 'requeued'
            WHEN 'retryable' THEN 'delayed'
            WHEN 'cancelled' THEN 'cancelled'
            ELSE 'failed' END;
  @forfeit@;
  @report_fate@;
  RETURN true;
END $$;

-- Include: aliases

-- Include: close
