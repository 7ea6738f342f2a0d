-- What the triggers of --table take from its options and its key.
CREATE OR REPLACE FUNCTION ql3_home.inserter_runs() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @inserter_runs@ $$;

CREATE OR REPLACE FUNCTION ql3_home.key_is_id() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @key_is_id@ $$;

CREATE OR REPLACE FUNCTION ql3_home.lock_columns() RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT @lock_columns@::text[] $$;

CREATE OR REPLACE FUNCTION ql3_home.ignored_columns() RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT @ignored_columns@::text[] $$;

CREATE OR REPLACE FUNCTION ql3_home.scan_cost_max() RETURNS integer
LANGUAGE sql IMMUTABLE AS $$ SELECT @scan_cost_max@ $$;

-- The planner inlines these five, so that an index of the job table applies.
CREATE OR REPLACE FUNCTION ql3_home.is_running(job anyelement) RETURNS boolean
LANGUAGE sql STABLE AS $$ SELECT @running:job@ $$;

CREATE OR REPLACE FUNCTION ql3_home.id_of(job anyelement) RETURNS ql3_queue.id_type
LANGUAGE sql STABLE AS $$ SELECT @id:job@ $$;

CREATE OR REPLACE FUNCTION ql3_home.key_values(job anyelement) RETURNS text[]
LANGUAGE sql STABLE AS $$ SELECT @keys:job@ $$;

CREATE OR REPLACE FUNCTION ql3_home.is_job(job anyelement, job_id anycompatible, job_keys text[]) RETURNS boolean
LANGUAGE sql STABLE AS $$ SELECT @matches:job@ $$;

CREATE OR REPLACE FUNCTION ql3_home.queue_of(job anyelement) RETURNS text
LANGUAGE sql STABLE AS $$ SELECT @queue:job@ $$;

-- The trigger for inserts. Only it can read the new rows, and they have no type that is_running could take.
CREATE OR REPLACE FUNCTION ql3_home.inserted() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
  PERFORM FROM ql3_new_rows AS j WHERE @running:j@;
  IF FOUND AND NOT ql3_home.is_clone(TG_TABLE_SCHEMA, TG_TABLE_NAME, TG_RELID) THEN
    PERFORM ql3_home.record_inserted(pg_catalog.array_agg((@id:j@)::pg_catalog.text),
                                     pg_catalog.array_agg((@keys:j@)::pg_catalog.text))
       FROM ql3_new_rows AS j WHERE @running:j@ AND 'ql3_queue.jobs'::pg_catalog.regclass IS NOT NULL;
  END IF;
  RETURN NULL;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  RAISE LOG 'ql3 cannot record the running jobs inserted into %.%: %', TG_TABLE_SCHEMA, TG_TABLE_NAME, SQLERRM;
  BEGIN
    PERFORM pg_catalog.setval(pg_catalog.to_regclass('ql3_home.missed_at'), (1e6 OPERATOR(pg_catalog.*)
              pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()))::pg_catalog.int8);
  EXCEPTION WHEN OTHERS THEN
    NULL;
  END;
  RETURN NULL;
END $$;
