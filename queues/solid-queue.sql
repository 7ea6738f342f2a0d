-- Preset for Solid Queue (https://github.com/rails/solid_queue).
-- Print its SQL with: ql3 attach --preset solid-queue --dry-run
--
-- Revision: 2
-- Releases: Solid Queue 1.0 and later
-- Schema: public
-- Table: solid_queue_claimed_executions
-- Columns: solid_queue_claimed_executions job_id process_id created_at
-- Columns: solid_queue_processes hostname pid
-- Columns: solid_queue_ready_executions job_id queue_name priority created_at
-- Records: ql3_solid_queue_attempts
-- View: ql3_solid_queue
-- Transition: ql3_solid_queue_put_back
-- Max-deaths: 5

-- Section: notes
-- Worker identity: Solid Queue records the host and PID itself. To recover the jobs of a container
-- or host that never returns, start it with "ql3 run -- bin/jobs".
-- Timeout: Solid Queue still fails a live job whose process sends no heartbeat for
-- process_alive_threshold (5 minutes). Raise it if workers can stall that long.
-- Limitation: if only a forked worker dies, Solid Queue's supervisor may fail its jobs with
-- ProcessExitError before ql3 sees them. Those jobs stay failed.
-- Limitation: SQL cannot read retry_on or a job's concurrency limit. Use --max-deaths. A delayed or
-- failed job returns its concurrency slot only if none is free; otherwise the slot expires.
-- Rails: a schema.rb dumped from this database lists the ql3 extension, which only a superuser can
-- create. Dump the schema from a database without ql3, or delete the ql3 entries.

-- Section: install
-- Include: incarnation

-- Include: deaths

-- Each claim's "ql3 run" incarnation, and its time by the database's clock. Solid Queue's own
-- timestamps are in local time if the application sets default_timezone = :local.
CREATE TABLE IF NOT EXISTS @schema@.@prefix@_attempts (
  claim_id    bigint PRIMARY KEY,
  listed_at   timestamptz NOT NULL,
  taken_at    timestamptz,  -- NULL for a claim that is older than the trigger
  incarnation text COLLATE "C"
);

-- Include: ownership

CREATE INDEX IF NOT EXISTS @prefix@_attempts_listed_at ON @schema@.@prefix@_attempts (listed_at);

CREATE OR REPLACE VIEW @schema@.@prefix@_finished AS
SELECT a.ctid AS location
  FROM @schema@.@prefix@_attempts AS a
 WHERE NOT EXISTS (SELECT FROM @table@ AS c WHERE c.id = a.claim_id);

-- Include: attempts

CREATE OR REPLACE FUNCTION @schema@.@prefix@_taken() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  INSERT INTO @schema@.@prefix@_attempts
  VALUES (NEW.id, now(), now(),
          CASE WHEN current_setting('application_name') LIKE 'ql3:%'
               THEN @schema@.@prefix@_incarnation() END)
      ON CONFLICT (claim_id) DO UPDATE
     SET listed_at = excluded.listed_at, taken_at = excluded.taken_at,
         incarnation = excluded.incarnation;
  IF random() < 1.0 / 128 THEN
    PERFORM @schema@.@prefix@_prune();
  END IF;
  RETURN NULL;
END $$;

DROP TRIGGER IF EXISTS ql3_taken ON @table@;
CREATE TRIGGER ql3_taken AFTER INSERT OR UPDATE OF id ON @table@
  FOR EACH ROW EXECUTE FUNCTION @schema@.@prefix@_taken();

-- Include: truncate

INSERT INTO @schema@.@prefix@_attempts
SELECT id, now() FROM @table@
    ON CONFLICT DO NOTHING;

-- Running jobs. For a claim that is older than the trigger, started_at is the time of the attach.
-- That is safe: a worker that is alive now was alive then.
CREATE OR REPLACE VIEW @source@ AS
SELECT c.job_id AS id,
       c.id AS run_id,
       'claimed'::text AS status,
       a.listed_at AS created_at,
       a.listed_at AS lost_at,
       p.hostname AS host,
       p.pid,
       a.listed_at AS started_at,
       NULL::text AS worker_name,
       a.incarnation,
       i.incarnation_state,
       i.incarnation_status
  FROM @schema@.@prefix@_attempts AS a
  JOIN @table@ AS c ON c.id = a.claim_id
  LEFT JOIN @schema@.solid_queue_processes AS p ON p.id = c.process_id
  LEFT JOIN @schema@.@prefix@_incarnation_states AS i ON i.incarnation = a.incarnation;

DROP INDEX IF EXISTS @schema@.ql3_solid_queue_claimed;  -- revision 1

-- Passes a concurrency slot to the next blocked job, or frees it. The limit is in Ruby, so only a
-- semaphore at zero is known to be below it.
CREATE OR REPLACE FUNCTION @schema@.@prefix@_release_slot(slot_key text, app_now timestamp)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  blocked record;
BEGIN
  PERFORM FROM @schema@.solid_queue_semaphores WHERE key = slot_key AND value = 0 FOR UPDATE;
  IF NOT FOUND THEN
    RETURN;
  END IF;
  DELETE FROM @schema@.solid_queue_blocked_executions
   WHERE id = (SELECT id FROM @schema@.solid_queue_blocked_executions
                WHERE concurrency_key = slot_key
                ORDER BY priority, job_id
                LIMIT 1 FOR UPDATE SKIP LOCKED)
  RETURNING * INTO blocked;
  IF FOUND THEN
    INSERT INTO @schema@.solid_queue_ready_executions (job_id, queue_name, priority, created_at)
    VALUES (blocked.job_id, blocked.queue_name, blocked.priority, app_now);
    UPDATE @schema@.solid_queue_semaphores
       SET expires_at = greatest(expires_at, app_now + (blocked.expires_at - blocked.created_at))
     WHERE key = slot_key;
  ELSE
    UPDATE @schema@.solid_queue_semaphores SET value = 1 WHERE key = slot_key;
  END IF;
END $$;

-- After its first death a job is ready again and keeps its concurrency slot, as when a worker shuts
-- down. The delay is 10 seconds after the second death, and doubles up to an hour.
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  claim record;
  job record;
  death record;
  app_now timestamp;
BEGIN
  DELETE FROM @table@ AS c
   USING @schema@.@prefix@_attempts AS a
   WHERE c.job_id = judged_id::bigint AND c.id = judged_run::bigint
     AND a.claim_id = c.id AND a.listed_at = judged_lost_at
  RETURNING c.created_at, a.taken_at INTO claim;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  SELECT * INTO STRICT job FROM @schema@.solid_queue_jobs WHERE id = judged_id::bigint;
  death := @schema@.@prefix@_count_death(judged_id, false);

  -- The current time in the application's zone. Zone offsets are multiples of 15 minutes.
  app_now := (now() AT TIME ZONE 'UTC') + interval '15 minutes' * coalesce(
    round(extract(epoch FROM claim.created_at - (claim.taken_at AT TIME ZONE 'UTC')) / 900), 0);

  IF death.failed THEN
    INSERT INTO @schema@.solid_queue_failed_executions (job_id, error, created_at)
    VALUES (job.id,
            jsonb_build_object('exception_class', 'SolidQueue::Processes::ProcessMissingError',
                               'message', concat('worker died: ', evidence),
                               'backtrace', '[]'::jsonb)::text,
            app_now)
        ON CONFLICT DO NOTHING;
  ELSIF death.deaths = 1 THEN
    INSERT INTO @schema@.solid_queue_ready_executions (job_id, queue_name, priority, created_at)
    VALUES (job.id, job.queue_name, job.priority, app_now)
        ON CONFLICT DO NOTHING;
    RETURN true;
  ELSE
    INSERT INTO @schema@.solid_queue_scheduled_executions
           (job_id, queue_name, priority, scheduled_at, created_at)
    VALUES (job.id, job.queue_name, job.priority,
            app_now + least(10 * 2 ^ least(death.deaths - 2, 9), 3600) * interval '1 second',
            app_now)
        ON CONFLICT DO NOTHING;
  END IF;
  PERFORM @schema@.@prefix@_release_slot(job.concurrency_key::text, app_now);
  RETURN true;
END $$;

-- Section: remove
-- Include: remove

DROP FUNCTION IF EXISTS @schema@.@prefix@_release_slot(text, timestamp);
DROP INDEX IF EXISTS @schema@.ql3_solid_queue_claimed;  -- revision 1
