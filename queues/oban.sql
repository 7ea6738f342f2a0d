-- Preset for Oban (https://github.com/oban-bg/oban).
-- Print its SQL with: ql3 attach --preset oban --dry-run
--
-- Revision: 5
-- Releases: Oban 2 for Elixir, migration 9 and later
-- Schema: public
-- Table: oban_jobs
-- Columns: oban_jobs id:integer state attempt:integer max_attempts:integer worker errors:jsonb[]
-- Columns: oban_jobs attempted_at:timestamp attempted_by:text[] inserted_at:timestamp
-- Columns: oban_jobs scheduled_at discarded_at
-- Records: ql3_oban_attempts
-- View: ql3_oban
-- Transition: ql3_oban_put_back
-- Form: trigger
-- Index: ql3_oban_started (state, (attempted_at AT TIME ZONE 'UTC'), id)
-- Index: WHERE attempted_at IS NOT NULL
-- Form: any
-- Worker: attempted_by
-- Retired: ql3_oban_executing ql3_oban_finished

-- Section: notes
-- Form: trigger
-- Worker identity: start each node with "ql3 run --presume-dead 60s -- COMMAND", and pass its tag to
-- the repo:
--   parameters: [application_name: System.get_env("PGAPPNAME", "")]
-- Or name each node HOST:PID in config/runtime.exs. In Kubernetes, the default name is enough.
--   config :my_app, Oban, node: "#{elem(:inet.gethostname(), 1)}:#{System.pid()}"
-- A name of the form HOST:PORT, such as web:8080, cannot be told from HOST:PID. ql3 would find no
-- such process, and requeue a live job. Use that form for nothing else.
-- Form: column
-- Worker identity: start each node with "ql3 run --presume-dead 60s -- COMMAND", and put the
-- environment variable QL3_WORKER in its name in config/runtime.exs.
--   config :my_app, Oban, node: System.get_env("QL3_WORKER", "#{elem(:inet.gethostname(), 1)}")
-- Form: any
-- Timeout: the Lifeline plugin, if enabled, still restarts a live job after rescue_after (1 hour).
-- Once every node has --presume-dead, raise it above your longest job.
-- Limitation: SQL cannot call a worker's backoff/1. A job is requeued immediately after its first
-- death, and with Oban's default backoff after that. Only Oban.Notifiers.Postgres receives the
-- wake-up notification.

-- Define: taken
NEW.state OPERATOR(pg_catalog.=) 'executing'
        AND OLD.state OPERATOR(pg_catalog.<>) 'executing' AND NEW.attempted_at IS NOT NULL

-- Define: taker_name
NEW.attempted_by[1]::pg_catalog.text

-- Define: record
INSERT INTO @home@.@records@
      SELECT NEW.id, NEW.attempted_at AT TIME ZONE 'UTC', pg_catalog.statement_timestamp(),
             worker[2]
       WHERE @reparse@
          ON CONFLICT (job_id, attempted_at)
          DO UPDATE SET taken_at = excluded.taken_at, incarnation = excluded.incarnation

-- Define: finished
NOT EXISTS (SELECT FROM @table@ AS j
             WHERE j.id = a.job_id AND j.attempted_at AT TIME ZONE 'UTC' = a.attempted_at
               AND j.state = 'executing')

-- Define: later_columns
, incarnation_host text

-- Define: source_columns
id bigint, run_id integer, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, host text, pid integer, worker_name text

-- Built-in probes parse worker_name; host and pid are for custom probes.
-- Define: job_values
j.id::bigint,
       j.attempt::integer,
       j.state::text,
       j.inserted_at AT TIME ZONE 'UTC',
       j.attempted_at AT TIME ZONE 'UTC',
-- Form: trigger
       coalesce(a.taken_at, @start_time@),
-- Form: column
       @start_time@,
-- Form: any
       j.worker::text,
       CASE WHEN p.has_pid THEN split_part(w.name, ':', 1)
            ELSE substr(w.name, strpos(w.name, '@') + 1)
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
j.state = 'executing' AND j.attempted_at IS NOT NULL

-- Define: worker_name
j.attempted_by[1]::text

-- Define: worker_column
'attempted_by'

-- Define: start_time
j.attempted_at AT TIME ZONE 'UTC'

-- Form: trigger
-- Define: running
SELECT @job_values@,
       @incarnation_columns@,
       i.incarnation_host
  FROM @job_relation@
  LEFT JOIN @home@.@records@ AS a
         ON a.job_id = j.id AND a.attempted_at = j.attempted_at AT TIME ZONE 'UTC'
  LEFT JOIN @home@.@prefix@_incarnation_states AS i ON i.incarnation = a.incarnation
 WHERE @is_running@
-- Form: any

-- Section: install
-- Include: relocate

-- Form: trigger
-- Each attempt's "ql3 run" incarnation, and its start by the database's clock. Oban takes
-- attempted_at from the node's clock.
CREATE TABLE IF NOT EXISTS @home@.@records@ (
  job_id       bigint,
  attempted_at timestamptz,
  taken_at     timestamptz NOT NULL,
  incarnation  text COLLATE "C",
  PRIMARY KEY (job_id, attempted_at)
);

-- Include: record

-- Form: column
-- Include: column
-- Form: any
-- Include: source

-- Include: stops

-- Requeues or discards the job as the Lifeline plugin does, with backoff from the second death.
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  queue constant text := 'default';  -- for a table without this column
  utc_now constant timestamp := now() AT TIME ZONE 'UTC';
  -- Citus rejects an UPDATE that computes these two itself.
  ql3_error constant jsonb := jsonb_build_object(
    'at', now(), 'attempt', judged_run::integer, 'error', concat('worker died: ', evidence));
  ql3_retry_at timestamp;
  job record;
  stop text;
  death record;
  exponent integer;
  fate text;
BEGIN
  @check_presumption@;
  UPDATE @table@
     SET errors = array_append(errors, ql3_error)
   WHERE id = judged_id::bigint AND state = 'executing'
     AND attempt = judged_run::integer AND attempted_at AT TIME ZONE 'UTC' = judged_lost_at
  RETURNING id::bigint, queue::text, attempt::integer, max_attempts::integer INTO job;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  stop := @stop_effect@;
  death := @home@.@prefix@_count_death(judged_id, job.attempt >= job.max_attempts, stop);

  IF death.failed THEN
    UPDATE @table@ SET state = 'discarded', discarded_at = utc_now WHERE id = job.id;
  ELSIF death.deaths <= 1 THEN
    IF death.deaths = 0 THEN
      UPDATE @table@ SET max_attempts = max_attempts + 1  -- as a snooze does
       WHERE id = job.id AND max_attempts < 32767;
    END IF;
    UPDATE @table@ SET state = 'available' WHERE id = job.id;
    -- Idle nodes fetch only when notified, and the leader that notifies them may be the dead node.
    PERFORM pg_notify(channel, jsonb_build_object('queue', job.queue)::text)
       FROM concat((parse_ident('@schema@.oban_jobs'))[1], '.oban_insert') AS channel
      WHERE octet_length(channel) < 64;
  ELSE
    exponent := round(job.attempt * 20.0 / greatest(job.max_attempts, 20));
    ql3_retry_at := utc_now + (15 + 2 ^ exponent) * (1 + random() / 10) * interval '1 second';
    UPDATE @table@ SET state = 'retryable', scheduled_at = ql3_retry_at WHERE id = job.id;
  END IF;
  IF stop IS NOT NULL OR death.failed THEN
    PERFORM @home@.@prefix@_note_outcome(judged_id, judged_run, judged_lost_at, NOT death.failed);
  END IF;
  fate := CASE WHEN death.failed THEN 'failed'
               WHEN death.deaths > 1 THEN 'delayed'
               ELSE 'requeued' END;
  @forfeit@;
  @report_fate@;
  RETURN true;
END $$;

-- Include: aliases

-- Include: close
