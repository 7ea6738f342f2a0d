-- For --table, and for the presets that only declare its options. The views on the job table, whose
-- names end with "_rows", are generated from the options; see src/cli/presets/sql/table_views.sql.

CREATE VIEW ql3_inline.waiting AS
SELECT queue, count(*), min(due) FROM ql3_inline.waiting_rows AS j WHERE due <= now() GROUP BY queue;

-- NULL may mean "at once" or "never", so these jobs do not count as due.
CREATE VIEW ql3_inline.undated AS
SELECT count(*) FROM ql3_inline.waiting_rows AS j WHERE due IS NULL;

-- The application's fetch may limit the running jobs.
CREATE VIEW ql3_inline.hidden_limits AS
SELECT DISTINCT queue FROM ql3_inline.running_rows AS j;

-- This replaces ql3's notes until the preset is installed.
CREATE VIEW ql3_inline.own_take AS
SELECT EXISTS (SELECT FROM ql3_inline.worker_rows AS own WHERE greatest(started, seen) > ql3_given.since());

-- A queue is served if a job of it is running, or was noted. A session notes a queue every 30 s.
CREATE VIEW ql3_inline.taken AS
SELECT name FROM (
  SELECT '' WHERE NOT (SELECT has_queue FROM ql3_inline.table_facts AS facts)
   UNION ALL
  (SELECT DISTINCT queue FROM ql3_inline.running_rows AS j OFFSET 0)
   UNION ALL
  SELECT noted.name FROM (SELECT NULL::text AS name, NULL::timestamptz AS taken_at) AS none,
         LATERAL (SELECT name FROM ql3_optional.queue_takes AS t
                   WHERE taken_at > ql3_given.since() - interval '35 s') AS noted) AS served (name)
 WHERE EXISTS (SELECT FROM ql3_inline.any_take AS recent);

-- A finished job may leave no row, but it has used the sequence of the column id.
CREATE VIEW ql3_inline.never_used AS
SELECT true AS is_unused FROM CAST(pg_get_serial_sequence('ql3_queue.jobs', 'id') AS regclass) AS ids
 WHERE ids IS NOT NULL AND pg_sequence_last_value(ids) IS NULL AND NOT EXISTS (SELECT FROM ql3_queue.jobs);

-- A row if the library itself fails a requeued job that has no attempt left.
CREATE VIEW ql3_inline.own_limit AS
SELECT WHERE false;

-- --fail-when is evaluated in the worker's time zone, as in the transition.
CREATE VIEW ql3_inline.fate AS
SELECT job.id, known.deaths AS recorded_deaths, ql3_home.can_fail() AS can_fail,
       CASE WHEN NOT (ql3_home.can_fail() AND ql3_home.has_fail_when()) THEN false
            WHEN set_config('TimeZone', coalesce(known.time_zone, ql3_home.login_time_zone()), true) IS NOT NULL
            THEN ql3_home.matches_fail_when(job.id, known.keys) END AS is_last,
       CASE WHEN (SELECT EXISTS (SELECT FROM ql3_home.counter_limits()))
            THEN ql3_home.used_up(job.id, known.keys, false) END AS used_up,
       (SELECT EXISTS (SELECT FROM ql3_home.counter_limits() WHERE columns && ql3_home.requeue_columns())) AS has_later_limit,
       (SELECT ql3_home.doubts_clean_exit()) AS doubts_clean_exit,
       EXISTS (SELECT FROM ql3_inline.own_limit AS own_limit) AS has_own_limit,
       EXISTS (SELECT FROM ql3_inline.handoff AS handoff) AS hands_jobs_on
  FROM unnest(ql3_given.ids()::text[]) AS job (id),
       LATERAL (SELECT * FROM ql3_home.find_attempt(job.id::ql3_queue.id_type) LIMIT 1) AS known;
