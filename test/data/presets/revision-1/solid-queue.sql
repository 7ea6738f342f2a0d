-- Solid Queue 1 (https://github.com/rails/solid_queue). By itself it waits 5 minutes for a worker that died, and then fails its jobs.
-- Nothing to do in the application. With a database of its own for the queue, attach there.
-- Undo: DROP VIEW IF EXISTS public.ql3_solid_queue;
-- Undo: DROP FUNCTION IF EXISTS public.ql3_solid_queue_put_back(text,text,timestamptz,text,jsonb);
-- Undo: DROP INDEX IF EXISTS public.ql3_solid_queue_claimed;
BEGIN; SET LOCAL search_path = pg_catalog, pg_temp;
SELECT ql3.ql3_run_as_owner('public.solid_queue_claimed_executions', $preset$
DO $$ BEGIN
  PERFORM c.id, c.created_at, p.hostname, p.pid, r.job_id, r.queue_name, r.priority, r.created_at
     FROM public.solid_queue_claimed_executions AS c, public.solid_queue_processes AS p, public.solid_queue_ready_executions AS r LIMIT 0;
EXCEPTION WHEN undefined_table OR undefined_column THEN RAISE 'no Solid Queue that this preset knows (1.0 to 1.2): %', SQLERRM;
END $$;

CREATE INDEX IF NOT EXISTS ql3_solid_queue_claimed ON public.solid_queue_claimed_executions ((created_at AT TIME ZONE 'UTC'), job_id);
CREATE VIEW public.ql3_solid_queue AS
SELECT c.job_id AS id, c.id AS run_id, 'claimed'::text AS status, c.created_at AT TIME ZONE 'UTC' AS created_at,
       c.created_at AT TIME ZONE 'UTC' AS lost_at, p.hostname AS host, p.pid, c.created_at AT TIME ZONE 'UTC' AS started_at
  FROM public.solid_queue_claimed_executions AS c LEFT JOIN public.solid_queue_processes AS p ON p.id = c.process_id
 WHERE c.created_at AT TIME ZONE 'UTC' <= statement_timestamp() - interval '10 s';

-- As a worker that is stopped gives its jobs back: ready again, whatever limits their concurrency, because they still count there.
CREATE FUNCTION public.ql3_solid_queue_put_back(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  WITH lost AS (
    DELETE FROM public.solid_queue_claimed_executions
     WHERE job_id = judged_id::bigint AND id = judged_run::bigint AND created_at AT TIME ZONE 'UTC' = judged_lost_at RETURNING job_id
  ), ready AS (
    INSERT INTO public.solid_queue_ready_executions (job_id, queue_name, priority, created_at)
    SELECT j.id, j.queue_name, j.priority, now() AT TIME ZONE 'UTC' FROM lost JOIN public.solid_queue_jobs AS j ON j.id = lost.job_id)
  SELECT true FROM lost $$;
$preset$);
SELECT ql3.ql3_attach_source('solid_queue', 'public.ql3_solid_queue', 'public.ql3_solid_queue_put_back(text,text,timestamptz,text,jsonb)');
COMMIT;
