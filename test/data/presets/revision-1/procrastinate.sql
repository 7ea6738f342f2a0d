-- Procrastinate 3.4 and later (https://procrastinate.readthedocs.io). By itself it never gives back the job of a worker that died.
-- A job doesn't say which process works on it, so a trigger notes the connection's application_name. Each process says it once:
--   PsycopgConnector(kwargs={"application_name": f"{socket.gethostname()}:{os.getpid()}"}, …)
-- Undo: DROP TRIGGER IF EXISTS ql3_taken ON public.procrastinate_jobs; DROP VIEW IF EXISTS public.ql3_procrastinate;
-- Undo: DROP FUNCTION IF EXISTS public.ql3_procrastinate_taken(), public.ql3_procrastinate_put_back(text,text,timestamptz,text,jsonb);
-- Undo: DROP TABLE IF EXISTS public.ql3_procrastinate_doing;
BEGIN; SET LOCAL search_path = pg_catalog, pg_temp;
SELECT ql3.ql3_run_as_owner('public.procrastinate_jobs', $preset$
DO $$ BEGIN
  PERFORM id, status, attempts, 'public.procrastinate_retry_job_v2(bigint, timestamptz, int, varchar, varchar)'::regprocedure FROM public.procrastinate_jobs LIMIT 0;
EXCEPTION WHEN undefined_table OR undefined_column OR undefined_function THEN RAISE 'no Procrastinate that this preset knows (3.4 on): %', SQLERRM;
END $$;

CREATE TABLE public.ql3_procrastinate_doing (
  id bigint PRIMARY KEY REFERENCES public.procrastinate_jobs ON DELETE CASCADE, taken_at timestamptz, worker text);
CREATE INDEX ON public.ql3_procrastinate_doing (taken_at, id);
INSERT INTO public.ql3_procrastinate_doing SELECT id, now() FROM public.procrastinate_jobs WHERE status = 'doing';
CREATE FUNCTION public.ql3_procrastinate_taken() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_temp AS $$ BEGIN
  DELETE FROM public.ql3_procrastinate_doing WHERE id = NEW.id;
  INSERT INTO public.ql3_procrastinate_doing SELECT NEW.id, now(), current_setting('application_name') WHERE NEW.status = 'doing';
  RETURN NULL;
END $$;
CREATE TRIGGER ql3_taken AFTER UPDATE ON public.procrastinate_jobs
  FOR EACH ROW WHEN (OLD.status <> NEW.status) EXECUTE FUNCTION public.ql3_procrastinate_taken();
CREATE VIEW public.ql3_procrastinate AS   -- a name of 63 bytes may have been cut
SELECT j.id, j.attempts AS run_id, j.status, d.taken_at AS created_at, d.taken_at AS lost_at, j.task_name, d.taken_at AS started_at,
       substring(d.worker, '^(.{1,55}):\d+$') AS host, substring(d.worker, '^.{1,55}:(\d{1,7})$')::int AS pid
  FROM public.ql3_procrastinate_doing AS d JOIN public.procrastinate_jobs AS j ON j.id = d.id
 WHERE j.status = 'doing' AND d.taken_at <= statement_timestamp() - interval '10 s';

CREATE FUNCTION public.ql3_procrastinate_put_back(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = public, pg_temp AS $$ BEGIN
  PERFORM FROM procrastinate_jobs WHERE id = judged_id::bigint AND status::text = 'doing' AND attempts = judged_run::int FOR UPDATE;
  IF FOUND THEN PERFORM public.procrastinate_retry_job_v2(id, now(), NULL::int, NULL::varchar, NULL::varchar) FROM ql3_procrastinate_doing
                  WHERE id = judged_id::bigint AND taken_at = judged_lost_at; END IF;
  RETURN FOUND;
END $$;
$preset$);
SELECT ql3.ql3_attach_source('procrastinate', 'public.ql3_procrastinate', 'public.ql3_procrastinate_put_back(text,text,timestamptz,text,jsonb)');
COMMIT;
