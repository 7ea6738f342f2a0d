-- The options of this installation. The planner folds each call to a constant.
CREATE OR REPLACE FUNCTION ql3_home.settings() RETURNS jsonb
LANGUAGE sql IMMUTABLE AS $$ SELECT @settings@::pg_catalog.jsonb $$;

CREATE OR REPLACE FUNCTION ql3_home.has_fence() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @has_fence@ $$;

CREATE OR REPLACE FUNCTION ql3_home.max_deaths() RETURNS integer
LANGUAGE sql IMMUTABLE AS $$ SELECT @max_deaths@::integer $$;

CREATE OR REPLACE FUNCTION ql3_home.stall_limit() RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT @stall_limit@ $$;

CREATE OR REPLACE FUNCTION ql3_home.result_wait() RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT @result_wait@ $$;

-- Changes with --queue-column. It is NULL for a library, whose queues always have the same names.
CREATE OR REPLACE FUNCTION ql3_home.queue_origin() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT @queue_origin@ $$;

-- Three views of queues/inspect, for due_queues. They find their optional tables when they run.
CREATE OR REPLACE FUNCTION ql3_home.waiting_queries(
  OUT search_path text, OUT waiting text, OUT hidden_pause text, OUT hidden_limits text)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  search_path := @waiting_path@;
  waiting := $inspect$@inspect:waiting@$inspect$;
  hidden_pause := $inspect$@inspect:hidden_pause@$inspect$;
  hidden_limits := $inspect$SELECT pg_catalog.array_agg(name) FROM (@inspect:hidden_limits@) AS l (name)$inspect$;
END $$;
