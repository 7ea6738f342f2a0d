-- Oban 2 (https://github.com/oban-bg/oban). By itself it waits an hour for a node that died, if its plugin Lifeline is switched on.
-- Its nodes are named after their host, which is enough in Kubernetes. Elsewhere each says its process too:
--   config :my_app, Oban, node: "#{elem(:inet.gethostname(), 1)}:#{System.pid()}", …      (in config/runtime.exs)
-- Undo: DROP VIEW IF EXISTS public.ql3_oban;
-- Undo: DROP FUNCTION IF EXISTS public.ql3_oban_put_back(text,text,timestamptz,text,jsonb);
-- Undo: DROP INDEX IF EXISTS public.ql3_oban_executing;
BEGIN; SET LOCAL search_path = pg_catalog, pg_temp;
SELECT ql3.ql3_run_as_owner('public.oban_jobs', $preset$
DO $$ BEGIN
  PERFORM state, attempt, max_attempts, attempted_at, attempted_by, inserted_at, discarded_at, errors FROM public.oban_jobs LIMIT 0;
EXCEPTION WHEN undefined_table OR undefined_column THEN RAISE 'no Oban that this preset knows (2, migrations 9 to 14): %', SQLERRM;
END $$;

CREATE INDEX IF NOT EXISTS ql3_oban_executing ON public.oban_jobs ((attempted_at AT TIME ZONE 'UTC'), id) WHERE state = 'executing';
CREATE VIEW public.ql3_oban AS
SELECT id, attempt AS run_id, state AS status, inserted_at AT TIME ZONE 'UTC' AS created_at, attempted_at AT TIME ZONE 'UTC' AS lost_at,
       attempted_at AT TIME ZONE 'UTC' AS started_at, worker AS job_kind,
       coalesce(substring(attempted_by[1], '^(.+):\d+$'), substring(attempted_by[1], '[^@]+$')) AS host,
       substring(attempted_by[1], ':(\d{1,9})$')::int AS pid
  FROM public.oban_jobs WHERE state = 'executing' AND attempted_at AT TIME ZONE 'UTC' <= statement_timestamp() - interval '10 s';

-- As Lifeline does.
CREATE FUNCTION public.ql3_oban_put_back(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  UPDATE public.oban_jobs SET
         state = (CASE WHEN attempt < max_attempts THEN 'available' ELSE 'discarded' END)::public.oban_job_state,
         discarded_at = CASE WHEN attempt >= max_attempts THEN now() AT TIME ZONE 'UTC' END,
         errors = array_append(errors, jsonb_build_object('at', now(), 'attempt', attempt, 'error', 'worker died: ' || evidence::text))
   WHERE id = judged_id::bigint AND state = 'executing' AND attempt = judged_run::int
     AND attempted_at AT TIME ZONE 'UTC' = judged_lost_at RETURNING true $$;
$preset$);
SELECT ql3.ql3_attach_source('oban', 'public.ql3_oban', 'public.ql3_oban_put_back(text,text,timestamptz,text,jsonb)');
COMMIT;
