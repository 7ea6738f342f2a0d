-- River (https://riverqueue.com), from its migration 4 on. By itself it waits an hour for a worker that died.
-- Its clients are named after their host, which is enough in Kubernetes. Elsewhere each says its process too:
--   host, _ := os.Hostname()
--   river.Config{ID: fmt.Sprintf("%s:%d", host, os.Getpid()), …}
-- Undo: DROP VIEW IF EXISTS public.ql3_river;
-- Undo: DROP FUNCTION IF EXISTS public.ql3_river_put_back(text,text,timestamptz,text,jsonb);
-- Undo: DROP INDEX IF EXISTS public.ql3_river_running;
BEGIN; SET LOCAL search_path = pg_catalog, pg_temp;
SELECT ql3.ql3_run_as_owner('public.river_job', $preset$
DO $$ BEGIN
  PERFORM state, attempt, max_attempts, attempted_at, attempted_by, scheduled_at, finalized_at, errors, metadata
     FROM public.river_job LIMIT 0;
EXCEPTION WHEN undefined_table OR undefined_column THEN RAISE 'no River that this preset knows (migrations 4 to 8): %', SQLERRM;
END $$;

CREATE INDEX IF NOT EXISTS ql3_river_running ON public.river_job (attempted_at, id) WHERE state = 'running';
CREATE VIEW public.ql3_river AS
SELECT j.id, j.attempt AS run_id, j.state AS status, j.created_at, j.attempted_at AS lost_at,
       j.attempted_at AS started_at, j.kind AS job_kind,
       coalesce(substring(w.name, '^(.+):\d+$'), substring(w.name, '^([^_]{1,59})_\d{4}_\d\d_\d\dT')) AS host,
       substring(w.name, ':(\d{1,9})$')::int AS pid
  FROM public.river_job AS j CROSS JOIN LATERAL (VALUES (j.attempted_by[cardinality(j.attempted_by)])) AS w (name)
 WHERE j.state = 'running' AND j.attempted_at <= statement_timestamp() - interval '10 s';

-- As its own rescuer does, with the same wait. (It takes what is due within 5 s as available.)
CREATE FUNCTION public.ql3_river_put_back(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  UPDATE public.river_job SET
         state = (CASE WHEN metadata ? 'cancel_attempted_at' THEN 'cancelled' WHEN attempt >= max_attempts THEN 'discarded'
                       WHEN attempt = 1 THEN 'available' ELSE 'retryable' END)::public.river_job_state,
         finalized_at = CASE WHEN metadata ? 'cancel_attempted_at' OR attempt >= max_attempts THEN now() END,
         scheduled_at = now() + attempt ^ 4 * interval '1 s',
         errors = array_append(errors, jsonb_build_object('at', now(), 'attempt', attempt, 'error', 'worker died', 'trace', evidence::text))
   WHERE id = judged_id::bigint AND state = 'running' AND attempt = judged_run::int AND attempted_at = judged_lost_at RETURNING true $$;
$preset$);
SELECT ql3.ql3_attach_source('river', 'public.ql3_river', 'public.ql3_river_put_back(text,text,timestamptz,text,jsonb)');
COMMIT;
