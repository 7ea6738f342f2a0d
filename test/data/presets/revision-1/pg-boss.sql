-- pg-boss 12 (https://pgboss.io), from its schema 44 on. By itself it waits 15 minutes for a worker that died.
-- A job doesn't say who works on it, so a trigger notes the connection's application_name in `output`, which is free until the
-- job ends. pg-boss gives each process such a name of its own, and lists them in its table `instance`: choose none yourself.
-- Undo: DROP TRIGGER IF EXISTS ql3_taken ON pgboss.job;
-- Undo: DROP FUNCTION IF EXISTS pgboss.ql3_taken();
-- Undo: DROP VIEW IF EXISTS pgboss.ql3_lost;
-- Undo: DROP FUNCTION IF EXISTS pgboss.ql3_put_back(text,text,timestamptz,text,jsonb);
-- Undo: DROP INDEX IF EXISTS pgboss.ql3_active;
BEGIN; SET LOCAL search_path = pg_catalog, pg_temp;
SELECT ql3.ql3_run_as_owner('pgboss.job', $preset$
DO $$ BEGIN
  PERFORM name, state, started_on, heartbeat_on, retry_count, output, expire_seconds FROM pgboss.job LIMIT 0;
  PERFORM host, pid, application_name FROM pgboss.instance LIMIT 0;
EXCEPTION WHEN undefined_table OR undefined_column THEN RAISE 'no pg-boss that this preset knows (12, schema 44 to 48): %', SQLERRM;
END $$;

CREATE FUNCTION pgboss.ql3_taken() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_temp AS $$ BEGIN
  IF coalesce(jsonb_typeof(NEW.output), 'object') = 'object' THEN
    NEW.output := coalesce(NEW.output, '{}') || jsonb_build_object('worker', current_setting('application_name'));
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER ql3_taken BEFORE UPDATE ON pgboss.job FOR EACH ROW
  WHEN (NEW.state = 'active' AND OLD.state <> 'active') EXECUTE FUNCTION pgboss.ql3_taken();
CREATE INDEX IF NOT EXISTS ql3_active ON pgboss.job (heartbeat_on, id) WHERE state = 'active';
CREATE VIEW pgboss.ql3_lost AS
SELECT j.id, j.retry_count AS run_id, j.state AS status, j.created_on AS created_at, j.heartbeat_on AS lost_at,
       w.host, w.pid, j.started_on AS started_at, j.name AS queue
  FROM pgboss.job AS j LEFT JOIN LATERAL (SELECT min(host) AS host, min(pid) AS pid FROM pgboss.instance
       WHERE application_name = j.output ->> 'worker' HAVING count(*) = 1) AS w ON true
 WHERE j.state = 'active' AND j.heartbeat_on <= statement_timestamp() - interval '10 s' AND j.started_on > 'epoch';

-- Sets the clock of the job back: pg-boss then expires it within a minute, with its own retries, backoff and dead letters.
CREATE FUNCTION pgboss.ql3_put_back(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  UPDATE pgboss.job SET started_on = 'epoch' WHERE id = judged_id::uuid AND state = 'active' AND started_on > 'epoch'
     AND retry_count = judged_run::int AND heartbeat_on = judged_lost_at RETURNING true $$;
$preset$);
SELECT ql3.ql3_attach_source('pg_boss', 'pgboss.ql3_lost', 'pgboss.ql3_put_back(text,text,timestamptz,text,jsonb)');
COMMIT;
