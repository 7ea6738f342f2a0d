-- Definitions that all presets share. A preset may replace them.

-- Define: event
UPDATE

-- Define: when

-- What runs under the job table's lock. No trigger names a column, because PostgreSQL would refuse
-- to drop or retype it.
-- Define: triggers
DROP TRIGGER IF EXISTS ql3_taken ON @table@;
DROP TRIGGER IF EXISTS ql3_truncated ON @table@;
CREATE TRIGGER ql3_truncated AFTER TRUNCATE ON @table@
  FOR EACH STATEMENT EXECUTE FUNCTION @home@.@prefix@_truncated();
@start_recording@

-- Define: start_recording
@taken_trigger@

-- Define: taken_trigger
CREATE TRIGGER ql3_taken AFTER @event@ ON @table@
  FOR EACH ROW @when@
  EXECUTE FUNCTION @home@.@prefix@_taken();

-- Declarations of the trigger, and statements that run before "record" and write nothing.
-- Define: variables

-- Define: prepare

-- Statements with which the trigger can return early.
-- Define: shortcut

-- For "ql3 doctor"; see takers.sql. A queue that keeps no time of its last take also calls
-- note_taker whenever note_is_due, which is every 2 s in a session.
-- Define: taker_name
worker[3] OPERATOR(pg_catalog.||) ':' OPERATOR(pg_catalog.||) worker[4]

-- Define: note_taker
PERFORM @home@.@prefix@_note_taker(worker[2], CASE WHEN @reparse@ THEN @taker_name@ END);

-- Define: first_take
@note_taker@

-- Define: note_is_due
(pg_catalog.date_part('epoch', pg_catalog.statement_timestamp()) OPERATOR(pg_catalog.>=)
         pg_catalog.concat('0', pg_catalog.current_setting('@cache@_noted_until', true))::pg_catalog.float8)

-- The share of the trigger's writes that first prune the records.
-- Define: prune_rate
0.002

-- In such a transaction, a read of a table that workers write could make them fail to serialize.
-- Define: is_serializable
(pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.=) 'serializable')

-- Deletes the records of finished attempts. Matching by ctid spares a record renewed meanwhile.
-- Define: delete_finished
DELETE FROM @home@.@records@
       WHERE ctid = ANY (ARRAY(SELECT a.ctid FROM @home@.@records@ AS a
                                WHERE @finished@
                                  FOR UPDATE SKIP LOCKED))

-- The records may be the only trace of a take; see takers.sql. Graphile Worker's have no taken_at.
-- Define: prune
WITH pruned AS (
        @delete_finished@
        RETURNING *)
      SELECT setval(last_take, moment)
        FROM (SELECT NULL::timestamptz AS taken_at) AS none,
             LATERAL (SELECT date_part('epoch', taken_at)::bigint FROM pruned
                       ORDER BY 1 DESC NULLS LAST LIMIT 1) AS latest (moment),
             CAST(pg_get_serial_sequence('@home@.@prefix@_takers', 'last_take') AS regclass) AS last_take
       WHERE moment > coalesce(pg_sequence_last_value(last_take), 0)

-- Define: recorded_incarnations
SELECT incarnation FROM @home@.@records@

-- Define: records_fit
true

-- Define: host_and_pid
'{}'::text[]

-- Define: other_damage
NULL

-- Define: taken_at
a.taken_at

-- The last three columns of a source, from the record a and the lease i. A session keeps its
-- incarnation, so a process that outlives its wrapper, as under pm2, still names it. The exit
-- says nothing about a job that was taken later.
-- Define: incarnation_columns
a.incarnation,
       CASE WHEN @taken_at@ > i.incarnation_ended_at THEN 'lapsed' ELSE @live_state@ END,
       CASE WHEN @taken_at@ > i.incarnation_ended_at THEN NULL ELSE i.incarnation_status END

-- Define: live_state
i.incarnation_state

-- Whether the source knows the PID of a job's process, or the session that took it; see children.sql.
-- Define: names_pids
false

-- Define: names_sessions
false

-- Whether the wrapper i is alive, and has reported something that child_state must look at.
-- Define: reports_children
i.incarnation_reports_children AND i.incarnation_state = 'running'

-- Columns after those three, each with a comma in front. A view that the application has built on
-- can gain columns only at its end.
-- Define: later_columns

-- Always true, and free. It makes open sessions parse a statement of the trigger again after a
-- change to these tables, so that a column of NEW may change its type.
-- Define: reparse
'@table@'::pg_catalog.regclass IS NOT NULL
        AND '@home@.@records@'::pg_catalog.regclass IS NOT NULL

-- See attach-time.sql.
-- Define: attached_at
@home@.@prefix@_attached_at()

-- Whether stopping the worker of the source's row `job` would not prove that the job has stopped.
-- Define: stop_is_futile
false

-- For a row of the incarnations. The view incarnation_states has the same condition, and its reason.
-- Define: is_presumed
(presumed_at IS NOT NULL AND (forfeited OR presumed_on = pg_postmaster_start_time()))

-- See source.sql. `job` has the columns id and incarnation.
-- Define: is_sole_holder
true

-- The incarnations that may be executing the job judged_id, of which the source names attempt.holder.
-- Define: attempt_holders
ARRAY[attempt.holder]

-- The first and the last step of a transition; see presume.sql.
-- Define: check_presumption
IF evidence ->> 'ended' = 'presumed' THEN
    IF NOT @home@.@prefix@_presumption_holds(judged_id, judged_run, judged_lost_at) THEN
      RETURN false;
    END IF;
  END IF

-- Define: forfeit
IF evidence ->> 'ended' = 'presumed' THEN
    PERFORM @home@.@prefix@_presumption_used();
  END IF

-- Whether an earlier stop `s` counts as an overrun of the job wanted_id.
-- Define: counts_as_overrun
true

-- What a request to stop a worker reports about its other jobs.
-- Define: other_jobs_fate
jsonb_build_object('others_fail', (@settings@::jsonb ->> 'on_death' = 'fail') IS TRUE)

-- For a transition; see stops.sql. Without a recent stop, only the first job of a batch makes a call.
-- Define: stop_effect
CASE WHEN current_setting('@cache@_stops', true) IS DISTINCT FROM 'none'
               THEN @home@.@prefix@_stop_effect(judged_id, judged_run, judged_lost_at) END

-- For a transition: tells the supervisor's log the variable `fate`. Each notice costs a system call
-- on both sides, so one notice covers all the requeued jobs of a batch.
-- Define: report_fate
IF fate <> 'requeued' THEN
    RAISE INFO 'job %: %', judged_id, fate USING ERRCODE = 'QL001';
  ELSIF current_setting('@cache@_reported', true) IS DISTINCT FROM 'on' THEN
    PERFORM set_config('@cache@_reported', 'on', true);
    RAISE INFO 'kind %: requeued', @settings@::jsonb ->> 'kind' USING ERRCODE = 'QL001';
  END IF

-- A relation with the source's row for the job whose ID is the first argument, and perhaps others.
-- Define: wanted_job
@source@

-- Form: column
-- See column.sql. A preset defines worker_name, start_time and job_values for the row j of the
-- relation job_relation, and the condition is_running.
-- Define: wanted_job
@home@.@prefix@_running_job($1)

-- Joins the row j with its tag, and with the lease i of that tag. Two roles that may take jobs can
-- have registered it, and it is then not known which of them runs the worker.
-- Define: find_holder
CROSS JOIN LATERAL (SELECT @home@.@prefix@_tag_in(j.worker_name COLLATE "C")) AS part (tag)
  LEFT JOIN (SELECT * FROM @home@.@prefix@_incarnation_states AS own
              WHERE @home@.@prefix@_may_take_jobs(substr(incarnation, 22)::name)
                AND NOT EXISTS (SELECT FROM @home@.@prefix@_incarnations AS other
                                 WHERE left(other.id, 20) = left(own.incarnation, 20)
                                   AND other.id <> own.incarnation
                                   AND @home@.@prefix@_may_take_jobs(substr(other.id, 22)::name))
            ) AS i ON left(i.incarnation, 20) = part.tag
 CROSS JOIN LATERAL (SELECT CASE WHEN i.incarnation IS NOT NULL OR part.tag ~ '^ql3:[0-9a-f]{16}$'
                                 THEN part.tag END) AS named (tag)

-- Define: job_columns
@source_columns@

-- "ql3 watch" sets this while it reads the jobs of a claim. Otherwise it is NULL.
-- Define: wanted_ids
nullif(current_setting('ql3_source.wanted_ids', true), '')::text[]

-- Define: read_jobs
DECLARE
  ql3_ids constant bigint[] := @wanted_ids@;
BEGIN
  IF ql3_ids IS NULL THEN
    RETURN QUERY SELECT @job_values@ FROM @job_relation@ WHERE @is_running@;
  ELSE
    RETURN QUERY SELECT @job_values@ FROM @job_relation@ WHERE j.id = ANY (ql3_ids) AND @is_running@;
  END IF;
END

-- Define: read_job
DECLARE
  ql3_id constant bigint := ql3_wanted;
BEGIN
  RETURN QUERY SELECT @job_values@ FROM @job_relation@ WHERE j.id = ql3_id AND @is_running@;
END

-- Define: running
SELECT j.*, @incarnation_columns@, i.incarnation_host
  FROM @home@.@prefix@_job_rows($1) AS j
  @find_holder@
 CROSS JOIN LATERAL (SELECT coalesce(i.incarnation, named.tag)) AS a (incarnation)

-- Define: taken_at
j.started_at

-- Define: start_is_exact
true

-- Define: newest_first
j.id DESC

-- Define: prune
NULL

-- Define: triggers
