-- For --worker, these replace the sections of table.sql, which read the trigger's records.

-- A subquery on a local table keeps Citus from sending ql3's function to the nodes.
-- Define: due_at
CASE WHEN pg_typeof(@due@) = 'timestamp'::regtype
     THEN (@due@)::timestamp AT TIME ZONE (
            SELECT coalesce(@start_zone@, @home@.@prefix@_login_time_zone(), current_setting('TimeZone'))
              FROM pg_database LIMIT 1)
     ELSE (@due@)::timestamptz END

-- Whether a deleted row is a finished job. In another table, it may be an old one that was purged.
-- Define: deletes_finished
false

-- Define: any_take
@noted_take@
OR (SELECT greatest(@home@.@prefix@_latest_take(),
                    CASE WHEN @deletes_finished@ THEN @home@.@prefix@_latest_deletion() END)
      FROM pg_database LIMIT 1) > @since@

-- The notes of --restart-stalled miss short jobs.
-- Section: unnamed_take
@any_take@

-- Workers without a tag whose jobs are gone. If no wrapper was running when a job ended, there is
-- such a worker, even if none of its jobs was seen. The statistics can be a minute late.
-- Section: former_workers
SELECT worker COLLATE "default", noted_at FROM @home@.@prefix@_deletions WHERE worker <> ''
 UNION ALL
SELECT 'a worker', ended FROM @home@.@prefix@_latest_deletion() AS ended
 WHERE @deletes_finished@ AND ended IS NOT NULL
   AND NOT EXISTS (SELECT FROM @home@.@prefix@_deletions WHERE worker <> '')
   AND NOT EXISTS (SELECT FROM @home@.@prefix@_incarnations
                    WHERE coalesce(ended_at, renewed_at + lease) > ended - interval '1 min')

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

-- Section: live_holder

-- A retry, or the next run of a recurring task, is due after the earlier attempt's start. ql3 itself
-- requeues the job of a live wrapper if a child process has died.
-- Section: timeouts
WITH job AS MATERIALIZED (SELECT @key_columns@, @due_at@ AS ql3_due FROM @table@ AS j WHERE @running:j@)
SELECT t.id, t.started_at, NULL::interval, t.started_at
  FROM @home@.@prefix@_takeovers AS t JOIN job ON (@id:job@)::text COLLATE "C" = t.id
 WHERE (job.ql3_due > t.earlier_start + interval '1 s') IS NOT TRUE
   AND @home@.@prefix@_tag_in(t.earlier_worker) IN (
         SELECT left(incarnation, 20) COLLATE "C" FROM @home@.@prefix@_incarnation_states
          WHERE incarnation_state = 'running')
   AND NOT EXISTS (SELECT FROM @home@.@records@ AS a
                    WHERE a.id::text COLLATE "C" = t.id AND a.requeued_at > t.earlier_start)

-- Section: timeout_fix
raise that timeout above your longest job
