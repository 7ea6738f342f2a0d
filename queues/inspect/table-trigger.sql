-- For --table with triggers.

-- The time zone of a timestamp column, as in the transition.
CREATE VIEW ql3_inline.zone AS
SELECT coalesce((SELECT time_zone FROM ql3_home.records WHERE time_zone IS NOT NULL ORDER BY taken_at DESC LIMIT 1),
                (SELECT time_zone FROM ql3_optional.queue_takes AS t ORDER BY taken_at DESC LIMIT 1),
                ql3_home.login_time_zone(), current_setting('TimeZone')) AS name
  FROM (SELECT NULL::text AS time_zone, NULL::timestamptz AS taken_at) AS none;

CREATE VIEW ql3_inline.any_take AS
SELECT FROM (SELECT NULL::timestamptz AS taken_at) AS none
 WHERE ql3_given.noted_take() OR EXISTS (SELECT FROM ql3_optional.records AS a WHERE taken_at > ql3_given.since());

CREATE VIEW ql3_inline.unnamed_take AS
SELECT EXISTS (SELECT FROM ql3_inline.any_take AS recent) AND NOT EXISTS (SELECT FROM ql3_optional.queue_takes AS t);

-- A job that waits properly is left to the other check.
CREATE VIEW ql3_inline.stranded AS
SELECT a.id::text, d.died_at
  FROM ql3_home.deaths AS d JOIN ql3_inline.requeued_rows AS a ON a.id::text = d.job_id
 WHERE NOT d.failed AND d.died_at < ql3_given.since() AND a.is_stranded;

CREATE VIEW ql3_inline.running AS
SELECT id::text, taken_at <= ql3_home.attached_at() OR cause = 'unseen', worker, started, seen
  FROM ql3_inline.recorded_rows AS a WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[]);

CREATE VIEW ql3_inline.unfinished AS
SELECT id::text FROM ql3_inline.recorded_rows AS a
 WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[]) AND (is_running OR is_requeued);

-- A row if processes other than a job's taker were seen to finish it.
CREATE VIEW ql3_inline.handoff AS
SELECT WHERE (SELECT * FROM ql3_home.takers_finish()) IS FALSE;

-- The source names no holder once a process outside ql3 run has written the row.
CREATE VIEW ql3_inline.live_holder AS
SELECT a.id::text FROM ql3_home.records AS a, ql3_home.incarnation_states AS i
 WHERE a.id = ANY (ql3_given.ids()::ql3_queue.id_type[]) AND i.incarnation = ANY (a.holders)
   AND i.incarnation_state = 'running';

-- A failure deletes the job's record, and the next take adds one, which pruning keeps for a day.
CREATE VIEW ql3_inline.failed AS
SELECT unnest(ql3_given.ids()::text[])
EXCEPT
SELECT id::text FROM ql3_home.records WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[]);
