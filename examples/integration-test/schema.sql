-- The project's own schema: orders are packed by workers that say now and then that they live.
CREATE TABLE orders (
  id text PRIMARY KEY,
  status text NOT NULL DEFAULT 'waiting',
  worker text,
  packed_times integer NOT NULL DEFAULT 0,
  created_at timestamptz NOT NULL DEFAULT now(),
  silent_at timestamptz NOT NULL DEFAULT 'infinity'
);
CREATE INDEX ON orders (silent_at, id) WHERE status = 'packing';

CREATE VIEW lost_orders AS
SELECT id, id || '/' || packed_times AS run_id, status, created_at, silent_at AS lost_at, worker
FROM public.orders WHERE status = 'packing' AND silent_at <= statement_timestamp();

-- Back into the queue, if it is still what was judged.
-- In search_path, list each schema that your triggers use, none in which untrusted roles can create objects, and pg_temp last.
CREATE FUNCTION requeue_order(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql SET search_path = public, pg_temp AS
$$ UPDATE public.orders AS o SET status = 'waiting', worker = NULL, silent_at = 'infinity'
   WHERE o.id = judged_id AND o.status = 'packing' AND o.silent_at = judged_lost_at AND verdict = 'not_running' RETURNING true $$;

-- Who owns the tables owns these two: what belongs to a superuser runs for superusers only.
DO $$ BEGIN CREATE ROLE shop; EXCEPTION WHEN duplicate_object THEN NULL; END $$;
ALTER TABLE orders OWNER TO shop;
ALTER VIEW lost_orders OWNER TO shop;
ALTER FUNCTION requeue_order OWNER TO shop;

SELECT ql3.ql3_attach_source('packing', 'lost_orders', 'requeue_order(text,text,timestamptz,text,jsonb)');
