-- Section: identity
-- Use a COMMAND such as: bin/rails jobs:work
-- Put the environment variable QL3_WORKER in the worker's name, in an initializer:
--   Delayed::Worker.prepend(Module.new { def name; "#{ENV['QL3_WORKER']} #{super}"; end })

-- Section: install
-- Unless --started or the column's type gives the zone, ql3 knows only that the take followed the worker's start and the job's
-- last requeue. Every other zone is at least an hour from UTC, so that is enough if one of them was recent.
CREATE OR REPLACE FUNCTION ql3_home.has_movable_start(job_id text, job_keys text[]) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' AS $$
DECLARE
  job record;
  earliest timestamptz;
BEGIN
  IF ql3_home.last_attempt_delay() = '0' THEN
    RETURN false;
  ELSIF ql3_home.start_is_exact() AND upper(coalesce(ql3_home.start_zone(), 'UTC')) IN ('UTC', 'ETC/UTC') THEN
    RETURN true;
  END IF;
  SELECT locked_at::timestamptz, substring(locked_by FROM 'ql3:[0-9a-f]{16}') AS tag INTO job
    FROM ql3_home.find_row(NULL::ql3_queue.jobs, $1, $2);
  earliest := greatest((SELECT min(started_at) FROM ql3_home.incarnations WHERE starts_with(id, job.tag)),
                       (SELECT requeued_at FROM ql3_home.records WHERE id = $1::ql3_queue.id_type));
  RETURN (earliest > now() - interval '50 min'
          AND job.locked_at BETWEEN earliest - interval '5 min' AND now() + interval '5 min') IS TRUE;
END $$;
