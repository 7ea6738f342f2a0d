-- For --table with --worker. A subquery on a local table, here pg_database, keeps Citus from sending ql3's
-- functions to the nodes. There is no view `stranded`, because Citus cannot evaluate --waiting in a
-- subquery for each record.

-- The time zone of a timestamp column, as in the transition.
CREATE VIEW ql3_inline.zone AS
SELECT coalesce(start_zone, ql3_home.login_time_zone(), current_setting('TimeZone')) AS name
  FROM ql3_inline.start_facts AS facts, pg_database LIMIT 1;

-- In a table that keeps its finished jobs, a deleted row may be an old one that was purged. Citus
-- cannot send a subquery's result to the nodes if it has no column.
CREATE VIEW ql3_inline.any_take AS
SELECT true
 WHERE ql3_given.noted_take()
    OR (SELECT greatest(ql3_home.latest_take(), CASE WHEN deletes_finished THEN ql3_home.latest_deletion() END)
          FROM ql3_inline.table_facts AS facts, pg_database LIMIT 1) > ql3_given.since();

-- The notes of --restart-stalled miss short jobs.
CREATE VIEW ql3_inline.unnamed_take AS
SELECT EXISTS (SELECT FROM ql3_inline.any_take AS recent);

-- Workers without a tag whose jobs are gone. If no wrapper was running when a job ended, there is
-- such a worker, even if none of its jobs was seen. The statistics can be a minute late.
CREATE VIEW ql3_inline.former_workers AS
SELECT worker COLLATE "default", noted_at FROM ql3_home.deletions WHERE worker <> ''
 UNION ALL
SELECT 'a worker', ended FROM ql3_home.latest_deletion() AS ended, ql3_inline.table_facts AS facts
 WHERE deletes_finished AND ended IS NOT NULL
   AND NOT EXISTS (SELECT FROM ql3_home.deletions WHERE worker <> '')
   AND NOT EXISTS (SELECT FROM ql3_home.incarnations
                    WHERE coalesce(ended_at, renewed_at + lease) > ended - interval '1 min');

CREATE VIEW ql3_inline.running AS
SELECT id::text, false, worker_name, started_at, NULL::timestamptz
  FROM ql3_home.job_rows(true) WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[]);

CREATE VIEW ql3_inline.unfinished AS
SELECT id::text FROM ql3_home.job_rows(true) WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[])
 UNION
SELECT id::text FROM ql3_home.records
 WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[]) AND row_xmin = ql3_home.row_xmin(id::text, keys);

-- The row names the worker, whoever finishes the job.
CREATE VIEW ql3_inline.handoff AS
SELECT WHERE false;

-- A retry, or the next run of a recurring task, is due after the earlier attempt's start. ql3 itself
-- requeues the job of a live wrapper if a child process has died.
CREATE VIEW ql3_inline.timeouts AS
SELECT t.id, t.started_at, NULL::interval, t.started_at
  FROM ql3_home.takeovers AS t JOIN ql3_inline.due_rows AS job ON job.id COLLATE "C" = t.id
 WHERE (job.due > t.earlier_start + interval '1 s') IS NOT TRUE
   AND ql3_home.tag_in(t.earlier_worker) IN (
         SELECT left(incarnation, 20) COLLATE "C" FROM ql3_home.incarnation_states
          WHERE incarnation_state = 'running')
   AND NOT EXISTS (SELECT FROM ql3_home.records AS a
                    WHERE a.id::text COLLATE "C" = t.id AND a.requeued_at > t.earlier_start);

-- A failure leaves a record without a row version. Pruning marks or deletes it after a later attempt.
CREATE VIEW ql3_inline.failed AS
SELECT id::text FROM ql3_home.records
 WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[]) AND row_xmin IS NULL AND next_worker IS NULL
EXCEPT
SELECT id::text FROM ql3_home.job_rows(true);

-- The row can show a short attempt that no check has seen. --fail itself may set the start too.
CREATE VIEW ql3_inline.rerun AS
SELECT a.id::text FROM ql3_home.records AS a, ql3_home.resting_row(a.id::text, a.keys)
 WHERE a.id = ANY (ql3_given.ids()::ql3_queue.id_type[]) AND ql3_xmin <> a.xmin AND ql3_started > a.lost_at
   AND (ql3_worker NOT IN ('', a.worker_name) OR ql3_started > a.requeued_at);
