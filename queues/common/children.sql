-- A child of a forking pool, such as Celery's or Solid Queue's, can die while its parent and its
-- wrapper live. The wrapper reports the processes of its tree that have ended, and the database
-- sessions that no live process can have owned. A job of a live wrapper then has one of two states:
--
-- child_exited: the job names the PID of a process that has ended. That is evidence.
-- child_missing: its process may have ended. The job is unknown until its worker is stopped.

CREATE TABLE IF NOT EXISTS @home@.@prefix@_child_exits (
  incarnation text COLLATE "C",
  is_session  boolean,  -- the PID is that of a backend, and not of the worker's process
  pid         integer,
  ended_at    timestamptz NOT NULL,
  PRIMARY KEY (incarnation, is_session, pid)
);

DROP TRIGGER IF EXISTS ql3_guard ON @home@.@prefix@_child_exits;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON @home@.@prefix@_child_exits
  FOR EACH STATEMENT EXECUTE FUNCTION @home@.@prefix@_incarnation_guard();

-- Stores a wrapper's report, and returns whether this source can use reports of sessions.
-- forks: the worker has a pool of processes.
-- alive: the PIDs of its tree, or NULL if the wrapper does not list them.
-- ended: an array of {is_session, pid, age}. Ages are in milliseconds.
CREATE OR REPLACE FUNCTION @home@.@prefix@_incarnation_children(
  tag text, forks boolean, alive integer[], ended jsonb)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET jit = off AS $$
DECLARE
  me constant text := tag || '/' || session_user::text;
  is_useful boolean;
BEGIN
  IF cardinality(alive) > 4096 OR jsonb_array_length(ended) > 8192 THEN
    RAISE program_limit_exceeded USING MESSAGE = 'the report names too many processes';
  END IF;
  INSERT INTO @home@.@prefix@_child_exits AS e
  SELECT me, r.is_session, r.pid, statement_timestamp() - min(r.age) * interval '1 ms'
    FROM jsonb_to_recordset(ended) AS r (is_session boolean, pid integer, age bigint)
   WHERE CASE WHEN r.is_session THEN @names_sessions@ ELSE @names_pids@ END
     AND EXISTS (SELECT FROM @home@.@prefix@_incarnations
                  WHERE id = me AND role = session_user AND ended_at IS NULL)
   GROUP BY r.is_session, r.pid
      ON CONFLICT (incarnation, is_session, pid) DO UPDATE SET ended_at = excluded.ended_at;
  is_useful := FOUND OR @names_pids@ AND alive IS NOT NULL;

  UPDATE @home@.@prefix@_incarnations
     SET hides_children = forks AND (NOT @names_pids@ OR alive IS NULL),
         children = CASE WHEN @names_pids@ THEN alive END,
         children_at = CASE WHEN is_useful THEN statement_timestamp() ELSE children_at END
   WHERE id = me AND role = session_user AND ended_at IS NULL
     AND (is_useful OR children IS NOT NULL OR hides_children <> forks);
  RETURN @names_sessions@;
END $$;

-- A restarter inside the wrapper, such as supervisord or a shell loop, hides the worker's death. A job
-- from before its last replacement is child_missing: nothing shows which process had taken it.
ALTER TABLE @home@.@prefix@_incarnations
  ADD COLUMN IF NOT EXISTS restarter   text,
  ADD COLUMN IF NOT EXISTS replaced_at timestamptz;

CREATE OR REPLACE FUNCTION @home@.@prefix@_incarnation_restarter(tag text, its_name text, age_ms bigint)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
BEGIN
  UPDATE @home@.@prefix@_incarnations
     SET restarter = left(its_name, 40), replaced_at = now() - age_ms * interval '1 ms',
         children_at = CASE WHEN age_ms IS NULL THEN children_at ELSE statement_timestamp() END
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL;
END $$;

-- The state of a live wrapper's job, or NULL if nothing suggests that its process has ended.
-- written_at is the last write to the job by that worker, which shows that it was not lost before.
CREATE OR REPLACE FUNCTION @home@.@prefix@_child_state(
  worker text, job_pid integer, job_backend integer, taken_at timestamptz, written_at timestamptz)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN (
    SELECT CASE WHEN job_pid = ANY (i.children) THEN NULL
                WHEN e.ended_at >= written_at
                THEN CASE WHEN e.is_session THEN 'child_missing' ELSE 'child_exited' END
                WHEN written_at < i.replaced_at THEN 'child_missing'
                -- A job that crashes its process at once ends it before the wrapper has seen it.
                WHEN job_pid <> ALL (i.children) AND taken_at < i.children_at - interval '5 s'
                THEN 'child_missing' END
      FROM @home@.@prefix@_incarnations AS i
      LEFT JOIN @home@.@prefix@_child_exits AS e
             ON (e.incarnation, e.is_session, e.pid)
                = (i.id, job_pid IS NULL, coalesce(job_pid, job_backend))
     WHERE i.id = worker);
END $$;

-- Part of incarnation_prune. A pool that replaces its children after each job adds many rows. A job
-- in a crash loop is listed only after an hour, and a job that is unknown can wait for days.
CREATE OR REPLACE FUNCTION @home@.@prefix@_prune_children() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  IF EXISTS (SELECT FROM @home@.@prefix@_child_exits WHERE ended_at < now() - interval '3 hours') THEN
    DELETE FROM @home@.@prefix@_child_exits
     WHERE ended_at < now() - interval '2 hours'
       AND incarnation NOT IN (SELECT job.incarnation FROM @source@ AS job
                                WHERE job.incarnation_state IN ('child_exited', 'child_missing'));
  END IF;
END $$;
