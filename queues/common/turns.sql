-- A job that kills its worker takes the worker's other jobs along. They get the same delay, restart
-- with it, and would fail with it. So before their last attempt, the jobs of a dead worker are
-- requeued one at a time. The others stay marked as running, because the transition declines them.
-- The adapter supplies turn_facts and is_queued; without them, no job waits.

-- The job of each dead worker that was requeued last.
CREATE TABLE IF NOT EXISTS ql3_home.turns (
  worker   text COLLATE "C",
  child    integer,  -- the PID if only one process of a forking worker has died, and otherwise 0
  job_id   text COLLATE "C" NOT NULL,
  job_key  text COLLATE "C" NOT NULL,
  began_at timestamptz NOT NULL,
  PRIMARY KEY (worker, child)
);
CREATE INDEX IF NOT EXISTS ql3_home_turns_began_at ON ql3_home.turns (began_at);

-- The key and the PID of a running job if its death leaves it exactly one attempt, and otherwise NULL.
-- A first death says nothing against any of the jobs, so none waits after it.
CREATE OR REPLACE FUNCTION ql3_home.needs_turn(its_id text, OUT job_key text, OUT pid integer)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  SELECT f.job_key, f.pid INTO job_key, pid
    FROM ql3_home.turn_facts(its_id) AS f JOIN ql3_home.deaths AS d ON d.job_id = f.job_key COLLATE "C"
   WHERE d.deaths > 0 AND NOT d.failed AND least(f.attempts_left, ql3_home.max_deaths() - d.deaths - 1) = 1;
END $$;

-- A turn ends when its job has finished or died. A deploy that interrupts the job does not end it.
-- The hour covers a job that hangs or that no worker takes, also if the clock is set back.
CREATE OR REPLACE FUNCTION ql3_home.turn_lasts(its_id text, its_key text, began_at timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  wanted ql3_home.source;
BEGIN
  IF now() NOT BETWEEN began_at - interval '1 hour' AND began_at + interval '1 hour' THEN
    RETURN false;
  END IF;
  wanted.id := its_id;
  RETURN coalesce((SELECT (incarnation_state IN ('running', 'lapsed')
                           OR incarnation IN (SELECT ql3_home.shut_down())) IS TRUE
                     FROM ql3_home.running_job(wanted.id) LIMIT 1),
                  ql3_home.is_queued(its_key));
END $$;

CREATE OR REPLACE FUNCTION ql3_home.with_turns() RETURNS SETOF text
LANGUAGE plpgsql STABLE ROWS 10 SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY SELECT worker FROM ql3_home.turns;
END $$;

-- What the source adds for a dead job of one of those workers. `waits_for` is the job whose turn it is.
-- `takes_turns` tells a supervisor that the transition would accept only one of these jobs.
CREATE OR REPLACE FUNCTION ql3_home.place_in_line(its_id text, its_worker text) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record := ql3_home.needs_turn(its_id);
  turn record;
BEGIN
  IF job.job_key IS NULL THEN
    RETURN '{}';
  END IF;
  FOR turn IN SELECT * FROM ql3_home.turns WHERE worker = its_worker AND child IN (0, job.pid) LOOP
    IF ql3_home.turn_lasts(turn.job_id, turn.job_key, turn.began_at) THEN
      RETURN jsonb_build_object('waits_for', turn.job_id);
    END IF;
  END LOOP;
  RETURN '{"takes_turns": true}';
END $$;

-- Whether the transition may go on. It holds the job's row lock, and has not counted this death yet.
-- The worker comes from the source, because the evidence of a probe for processes or pods names none.
CREATE OR REPLACE FUNCTION ql3_home.take_turn(judged_id text, judged_run text, judged_lost_at timestamptz, its_key text)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  attempt record;
BEGIN
  -- Most jobs have no earlier death, or more than one attempt left. With --table, that needs no read of the job.
  PERFORM FROM ql3_home.deaths
    WHERE job_id = its_key AND (deaths + 2 = ql3_home.max_deaths() OR NOT ql3_home.settings() ? 'job_table');
  IF NOT FOUND THEN
    RETURN true;
  END IF;
  job := ql3_home.needs_turn(judged_id);
  IF job.job_key IS NULL THEN
    RETURN true;
  END IF;
  attempt := ql3_home.stop_attempt(judged_id, judged_run, judged_lost_at);
  IF attempt.holder IS NULL THEN
    RETURN true;
  END IF;
  DELETE FROM ql3_home.turns
   WHERE worker = attempt.holder AND child IN (0, job.pid) AND NOT ql3_home.turn_lasts(job_id, job_key, began_at);
  -- The key decides between two supervisors that have different jobs of this worker.
  INSERT INTO ql3_home.turns
  SELECT attempt.holder, CASE WHEN attempt.holder_state = 'child_exited' THEN coalesce(job.pid, 0) ELSE 0 END,
         judged_id, job.job_key, now()
   WHERE NOT EXISTS (SELECT FROM ql3_home.turns WHERE worker = attempt.holder AND child IN (0, job.pid))
      ON CONFLICT DO NOTHING;
  RETURN FOUND;
END $$;
