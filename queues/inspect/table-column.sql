-- For --worker, these replace the sections of table.sql, which read the trigger's records.

-- A subquery on a local table keeps Citus from sending ql3's function to the nodes.
-- Define: due_at
CASE WHEN pg_typeof(@due@) = 'timestamp'::regtype
     THEN (@due@)::timestamp AT TIME ZONE (
            SELECT coalesce(@start_zone@, @home@.@prefix@_login_time_zone(), current_setting('TimeZone'))
              FROM pg_database LIMIT 1)
     ELSE (@due@)::timestamptz END

-- Section: taken
@noted_take@ OR (SELECT @home@.@prefix@_latest_take() FROM pg_database LIMIT 1) > @since@

-- Citus cannot evaluate --waiting in a subquery for each record.
-- Section: stranded

-- Section: running
SELECT id::text, false, worker_name, started_at, NULL::timestamptz
  FROM @home@.@prefix@_job_rows(true) WHERE id = ANY (@ids@::@id_type@[])

-- Section: unfinished
SELECT id::text FROM @home@.@prefix@_job_rows(true) WHERE id = ANY (@ids@::@id_type@[])
 UNION
SELECT id::text FROM @home@.@records@
 WHERE id = ANY (@ids@::@id_type@[]) AND row_xmin = @home@.@prefix@_row_xmin(id::text, keys)
