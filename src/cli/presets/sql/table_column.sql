-- What --worker takes from the options and the key. Citus would send ql3's functions to the nodes if they
-- were part of a query on the job table, so these queries contain the user's SQL themselves.
CREATE OR REPLACE FUNCTION ql3_home.worker_column() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT @worker_column@ $$;

CREATE OR REPLACE FUNCTION ql3_home.start_is_exact() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT @zone_is_known@ $$;

CREATE OR REPLACE FUNCTION ql3_home.start_zone() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT @start_zone@::text $$;

CREATE OR REPLACE FUNCTION ql3_home.key_size() RETURNS integer
LANGUAGE sql IMMUTABLE AS $$ SELECT @key_size@ $$;

-- The running jobs. An ID of 64 hexadecimal digits may be a hash, from which the key cannot be read.
-- With ql3_tags, it leaves out most jobs that name none of them.
CREATE FUNCTION ql3_home.job_rows(intact boolean, ql3_tags text[] DEFAULT NULL)
RETURNS TABLE (id ql3_queue.id_type, keys text[], worker_name text, lost_at timestamptz, started_at timestamptz)
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET enable_seqscan = on SET enable_bitmapscan = on SET jit = off AS $$
#variable_conflict use_column
DECLARE
  ql3_ids text[] := ql3_home.wanted_ids();
  ql3_keys text[];
  ql3_rows refcursor;
  job record;
BEGIN
  IF NOT @key_is_id@ AND EXISTS (SELECT FROM unnest(ql3_ids) AS wanted WHERE wanted ~ '^[0-9a-f]{64}$') THEN
    ql3_ids := NULL;
  END IF;
  IF ql3_tags IS NOT NULL THEN
    OPEN ql3_rows FOR SELECT @key_columns@, @worker_name@ AS ql3_worker, @start_time@ AS ql3_started
                        FROM ql3_queue.jobs AS j
                       WHERE @running:j@
                         AND (substr((@worker_name@) COLLATE "C", strpos((@worker_name@) COLLATE "C", 'ql3:'), 20) = ANY (ql3_tags)
                              OR (@worker_name@) COLLATE "C" LIKE '%ql3:%ql3:%');
  ELSIF ql3_ids IS NOT NULL THEN
    ql3_keys := ARRAY(SELECT ql3_home.keys_of(wanted) FROM unnest(ql3_ids) AS wanted);
    OPEN ql3_rows FOR SELECT @key_columns@, @worker_name@ AS ql3_worker, @start_time@ AS ql3_started
                        FROM ql3_queue.jobs AS j WHERE @running:j@ AND @is_among_wanted@;
  ELSIF @key_is_id@ AND @zone_is_known@ THEN
    RETURN QUERY SELECT @id:j@, @keys:j@, @worker_name@, @start_time@, @start_time@
                   FROM ql3_queue.jobs AS j WHERE @running:j@;
    RETURN;
  ELSE
    OPEN ql3_rows FOR SELECT @key_columns@, @worker_name@ AS ql3_worker, @start_time@ AS ql3_started
                        FROM ql3_queue.jobs AS j WHERE @running:j@;
  END IF;
  LOOP
    FETCH ql3_rows INTO job;
    EXIT WHEN NOT FOUND;
    -- The table as a constant makes open sessions parse these again after a column has changed its type.
    id := CASE WHEN 'ql3_queue.jobs'::regclass IS NOT NULL THEN @id:job@ END;
    keys := CASE WHEN 'ql3_queue.jobs'::regclass IS NOT NULL THEN @keys:job@ END;
    worker_name := job.ql3_worker;
    lost_at := job.ql3_started;
    started_at := ql3_home.latest_start(job.ql3_started);
    RETURN NEXT;
  END LOOP;
  CLOSE ql3_rows;
END $$;

CREATE FUNCTION ql3_home.job_rows(ql3_wanted text)
RETURNS TABLE (id ql3_queue.id_type, keys text[], worker_name text, lost_at timestamptz, started_at timestamptz)
LANGUAGE plpgsql STABLE ROWS 1 SET search_path = pg_catalog, pg_temp SET jit = off AS $$
#variable_conflict use_column
DECLARE
  ql3_id constant ql3_queue.id_type := ql3_wanted;
  ql3_keys text[];
  job record;
BEGIN
  IF NOT @key_is_id@ THEN
    IF ql3_wanted ~ '^[0-9a-f]{64}$' THEN
      RETURN QUERY SELECT * FROM ql3_home.job_rows(true) AS j WHERE j.id = ql3_id;
      RETURN;
    END IF;
    ql3_keys := ql3_home.keys_of(ql3_wanted);
  END IF;
  FOR job IN
    SELECT @worker_name@ AS ql3_worker, @start_time@ AS ql3_started
      FROM ql3_queue.jobs AS j WHERE @is_wanted_row@ AND @running:j@
  LOOP
    RETURN QUERY SELECT ql3_id, ql3_keys, job.ql3_worker, job.ql3_started, ql3_home.latest_start(job.ql3_started);
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.sampled_rows(ql3_with_running boolean)
RETURNS TABLE (queue text, worker_name text, started_at timestamptz)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
#variable_conflict use_column
BEGIN
  RETURN QUERY SELECT @queue:@, @worker_name@, @start_time@ FROM ql3_queue.jobs AS j ORDER BY @key_descending@ LIMIT 1000;
  IF ql3_with_running THEN
    RETURN QUERY SELECT @queue:@, @worker_name@, @start_time@ FROM ql3_queue.jobs AS j WHERE @running:j@;
  END IF;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.row_xmin(job_id text, ql3_keys text[]) RETURNS xid
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  ql3_id constant ql3_queue.id_type := job_id;
  ql3_xmin xid;
BEGIN
  SELECT xmin INTO ql3_xmin FROM ql3_queue.jobs WHERE @is_wanted_row@;
  RETURN ql3_xmin;
END $$;

-- The worker and the start in the row of a job that is not running.
CREATE OR REPLACE FUNCTION ql3_home.resting_row(
  job_id text, ql3_keys text[], OUT ql3_worker text, OUT ql3_started timestamptz, OUT ql3_xmin xid)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  ql3_id constant ql3_queue.id_type := job_id;
BEGIN
  SELECT @worker_name@, @start_time@, xmin INTO ql3_worker, ql3_started, ql3_xmin
    FROM ql3_queue.jobs AS j WHERE @is_wanted_row@ AND (@running:j@) IS NOT TRUE;
END $$;

-- The plan by which the running jobs are read.
CREATE OR REPLACE FUNCTION ql3_home.running_plan(ql3_may_scan boolean) RETURNS SETOF text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = on SET jit = off AS $$
BEGIN
  PERFORM set_config('enable_seqscan', ql3_may_scan::text, true);
  RETURN QUERY EXECUTE $scan$EXPLAIN SELECT @worker_name@ FROM ql3_queue.jobs AS j WHERE @running:j@$scan$;
END $$;
