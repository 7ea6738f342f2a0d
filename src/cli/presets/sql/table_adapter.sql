-- The options of --table, and the functions that contain the user's SQL or the table's key. In them, a
-- column hides a variable, so they use only names with "ql3_", and "job" for --then.
CREATE OR REPLACE FUNCTION ql3_home.can_requeue() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @can_requeue@ $$;

CREATE OR REPLACE FUNCTION ql3_home.can_fail() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @can_fail@ $$;

CREATE OR REPLACE FUNCTION ql3_home.has_fail_when() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @has_fail_when@ $$;

CREATE OR REPLACE FUNCTION ql3_home.has_type() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @has_type@ $$;

CREATE OR REPLACE FUNCTION ql3_home.names_pids() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @has_pid@ $$;

CREATE OR REPLACE FUNCTION ql3_home.key_names() RETURNS name[]
LANGUAGE sql IMMUTABLE AS $$ SELECT @key_names@ $$;

CREATE OR REPLACE FUNCTION ql3_home.running_columns() RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT @running_columns@::text[] $$;

CREATE OR REPLACE FUNCTION ql3_home.requeue_columns() RETURNS name[]
LANGUAGE sql IMMUTABLE AS $$ SELECT @requeue_columns@::name[] $$;

CREATE OR REPLACE FUNCTION ql3_home.records_meaning() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT @meaning@ $$;

-- The end of records_meaning(), which does not depend on --running.
CREATE OR REPLACE FUNCTION ql3_home.key_meaning() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT @key_meaning@ $$;

CREATE OR REPLACE FUNCTION ql3_home.repair_command() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT '@repair@' $$;

-- The job's row. The first argument gives its type.
CREATE OR REPLACE FUNCTION ql3_home.find_row(anyelement, ql3_id text, ql3_keys text[]) RETURNS SETOF anyelement
LANGUAGE plpgsql STABLE ROWS 1 SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  RETURN QUERY SELECT * FROM ql3_queue.jobs WHERE @is_wanted_row@;
END $$;

-- Locks the job's row, and returns its version.
CREATE OR REPLACE FUNCTION ql3_home.lock_row(ql3_id text, ql3_keys text[]) RETURNS xid LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
  ql3_xmin xid;
BEGIN
  SELECT xmin INTO ql3_xmin FROM ql3_queue.jobs WHERE @is_wanted_row@ FOR NO KEY UPDATE;
  RETURN ql3_xmin;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.matches_fail_when(ql3_id text, ql3_keys text[]) RETURNS boolean
LANGUAGE plpgsql SET search_path = @search_path@ AS $$
#variable_conflict use_column
DECLARE
  ql3_result boolean;
BEGIN
  SELECT (@fail_when@) INTO ql3_result FROM ql3_queue.jobs WHERE @is_wanted_row@;
  RETURN ql3_result;
END $$;

-- Applies --fail and --then-failed, or --requeue and --then. Returns whether the row still matches --running.
CREATE OR REPLACE FUNCTION ql3_home.update_row(ql3_id text, ql3_keys text[], ql3_deaths integer, ql3_fails boolean)
RETURNS boolean LANGUAGE plpgsql SET search_path = @search_path@ AS $$
#variable_conflict use_column
DECLARE
  ql3_path constant pg_catalog.text := ql3_home.enter_owner_path();
  job record;
  ql3_is_running boolean;
BEGIN
  IF ql3_fails THEN
    @fail_statement@
    -- The statements below may delete the row.
    PERFORM ql3_home.log_failure(ql3_id, ql3_keys);
  ELSE
    @requeue_statement@
  END IF;
  IF NOT (ql3_fails AND @can_requeue@) THEN
    @then_statement@
  END IF;
  IF ql3_fails THEN
    @then_failed_statement@
  END IF;
  SELECT @running:@ INTO ql3_is_running FROM ql3_queue.jobs WHERE @is_wanted_row@;
  RETURN ql3_is_running;
END $$;

-- The job's type, or NULL if --type raises an error for this row.
CREATE OR REPLACE FUNCTION ql3_home.job_type(ql3_id text, ql3_keys text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = @search_path@ AS $$
#variable_conflict use_column
DECLARE
  ql3_type pg_catalog.text;
BEGIN
  SELECT (@type@)::pg_catalog.text INTO ql3_type FROM ql3_queue.jobs WHERE @is_wanted_row@;
  RETURN pg_catalog.left(ql3_type, 200);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- The PID that the job names, or NULL.
CREATE OR REPLACE FUNCTION ql3_home.job_pid(ql3_id text, ql3_keys text[]) RETURNS integer
LANGUAGE plpgsql STABLE SET search_path = @search_path@ AS $$
#variable_conflict use_column
BEGIN
  IF NOT @has_pid@ THEN
    RETURN NULL;
  END IF;
  RETURN (SELECT nullif((@pid@)::pg_catalog.int4, 0) FROM ql3_queue.jobs WHERE @is_wanted_row@);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;
