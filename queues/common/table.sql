-- The template for "ql3 attach --table", and for presets that only declare its options.
-- src/cli/presets/table/placeholders.cpp defines the placeholders that come from the options.
--
-- The triggers keep one record for each running job. It lists the job's holders: every process that
-- has written the row since it was taken, and so may be executing it. A holder is an incarnation of
-- "ql3 run", or '' for any other process. A job is requeued only when every holder is dead.
-- With --worker there are no triggers, and table-column.sql finds the holder instead.

-- Revision: 5
-- Max-deaths: 5

-- Section: notes
-- Form: trigger
-- Start each worker with "ql3 run --presume-dead 60s -- COMMAND". Wrap only the process that executes jobs.
-- Limitation: a job that is handed to another process without a write to its row can be requeued
-- while it runs, because ql3 sees only the process that marked it as running. If your jobs are
-- handed on, let the executor write a column, and add it to --running: AND worker_id IS NOT NULL.
-- Form: column
-- Start each worker with "ql3 run --presume-dead 60s -- COMMAND", and have it write the environment
-- variable QL3_WORKER anywhere in the column of --worker.
-- Limitation: every statement that takes a job must set both --worker and --started. A job that is
-- taken without that still names an earlier worker, and can be requeued when that one dies.
-- ql3 reads the running rows at each survey. A large table needs an index for --running.
-- Form: any

-- Section: check
DO $$
DECLARE
  jobs constant regclass := '@table@';
BEGIN
  IF EXISTS (SELECT FROM pg_inherits JOIN pg_class AS child ON child.oid = inhrelid
              WHERE inhparent = jobs AND NOT child.relispartition) THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('other tables inherit from %s, and its key does not cover them', jobs),
      HINT = 'Attach each of those tables, or use declarative partitioning.';
  END IF;
  IF EXISTS (SELECT FROM pg_trigger JOIN pg_proc AS f ON f.oid = tgfoid
              WHERE tgrelid IN (SELECT jobs UNION SELECT relid FROM pg_partition_tree(jobs))
                AND tgname = 'ql3_taken' AND f.proname <> '@prefix@_taken') THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('%s already has a trigger ql3_taken, of another source', jobs),
      HINT = 'Detach that source first. A table can be attached only once.';
  END IF;
END $$;

-- Include: table-trigger

-- A subquery for each record, because a join could read the whole job table. The record of a job
-- that has overrun --max-runtime shows whether it has run normally since.
-- Define: finished
coalesce((SELECT NOT (@running:j@ IS TRUE
                                 OR a.holders IS NULL AND a.taken_at > now() - interval '30 days'
                                 OR a.id::text IN (SELECT job_id FROM @home@.@prefix@_stops WHERE automatic))
                       FROM @table@ AS j WHERE @matches:j@ LIMIT 1), true)

-- Define: prune
WITH old_takes AS (
        DELETE FROM @home@.@prefix@_takes
         WHERE day < (SELECT max(day) FROM @home@.@prefix@_takes) - 30
      ), pruned AS (
        @delete_finished@
        RETURNING taker <> '' OR ended_attempt IS NOT NULL AS has_ended)
      INSERT INTO @home@.@prefix@_endings
      SELECT false FROM pruned WHERE has_ended AND NOT EXISTS (SELECT FROM @home@.@prefix@_endings)
       LIMIT 1

-- Define: recorded_incarnations
SELECT unnest(holders) FROM @home@.@records@

-- Define: other_damage
@trigger_damage@,
      @column_damage@

-- Define: column_damage
(SELECT format(CASE WHEN a.attname IS NULL THEN 'the table has no column %I'
                           WHEN a.attname = ANY (@key_names@) THEN 'key column %I has another type'
                           ELSE 'column %I has another type' END, wanted.name)
         FROM jsonb_to_recordset(@required_columns@::jsonb) AS wanted (name name, types text[])
         LEFT JOIN pg_attribute AS a ON a.attrelid = jobs.oid AND a.attname = wanted.name
        WHERE a.attname IS NULL OR wanted.types IS NOT NULL AND NOT EXISTS (
                WITH RECURSIVE bases (type) AS (
                  SELECT a.atttypid UNION SELECT typbasetype FROM bases JOIN pg_type ON oid = type)
                SELECT FROM bases JOIN pg_type AS t ON t.oid = bases.type
                 WHERE t.typname::text = ANY (wanted.types))
        LIMIT 1),
      (SELECT 'the key of the table is no longer unique'
        WHERE NOT EXISTS (
                SELECT FROM pg_index AS i
                 WHERE indrelid = jobs.oid AND indisunique AND indisvalid AND indpred IS NULL
                   AND indexprs IS NULL
                   AND ARRAY(SELECT attname FROM pg_attribute
                              WHERE attrelid = jobs.oid
                                AND attnum = ANY (indkey[0:indnkeyatts - 1])) <@ @key_names@))

-- The records, and the running jobs that have none. Those are found only by reading the job table,
-- which has no index of ql3's.
-- Define: attempts
SELECT id, keys, row_xmin, generation, taken_at, holders, written_at, cause, changed,
               joined_at, deaths, taker, edits, time_zone, backend
          FROM @home@.@records@
        UNION ALL
        SELECT @id:j@, @keys:j@, NULL, NULL, @attached_at@, NULL, NULL, NULL, NULL, NULL, 0,
               NULL, NULL, NULL, NULL
          FROM @table@ AS j
         WHERE @home@.@prefix@_may_scan() AND @running:j@
           AND NOT EXISTS (SELECT FROM @home@.@records@ AS a WHERE a.id = @id:j@)

-- Until a job has been ended by the process that took it, that process may be a dispatcher, which
-- marks jobs as running and hands them on. A normal exit is then no evidence. Nor is any death,
-- once another process has ended a job.
-- Define: takers_finish
(SELECT coalesce(bool_or(by_taker), @home@.@prefix@_inferred_ending()) FROM @home@.@prefix@_endings)

-- Define: source_columns
id @id_type@, run_id bigint, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, ql3_advice text

-- Define: names_pids
@has_pid@

-- Define: names_sessions
true

-- Define: later_columns
, incarnation_host text

-- A record counts only if the trigger saw the row's last version: a disabled trigger, or
-- session_replication_role = replica, hides a takeover. CASE and OFFSET keep the planner from
-- starting at the job table, and from repeating the doubt for each use. In a crash loop, a dead
-- worker's job is listed only after a delay.
-- Define: running
SELECT a.id,
       CASE WHEN r.is_current THEN a.generation::text::bigint ELSE -j.xmin::text::bigint END,
       'running'::text,
       a.taken_at,
       a.taken_at,
       coalesce(a.joined_at, a.taken_at),
       CASE WHEN @has_type@ THEN @home@.@prefix@_job_type(a.id::text, a.keys) END,
       CASE WHEN d.doubt IS NOT NULL THEN @home@.@prefix@_advice(d.doubt, a.changed) END,
       CASE WHEN d.doubt IS NULL THEN h.holder END,
       CASE WHEN d.doubt IS NOT NULL THEN NULL
            WHEN h.written_at > i.incarnation_ended_at THEN 'lapsed'
            ELSE coalesce(c.state, i.incarnation_state) END,
       CASE WHEN d.doubt IS NULL AND s.is_dead THEN i.incarnation_status END,
       i.incarnation_host
  FROM (@attempts@) AS a
 CROSS JOIN LATERAL (SELECT j.xmin FROM @table@ AS j
                      WHERE @matches:j@ AND CASE WHEN @running:j@ THEN true ELSE false END
                     OFFSET 0) AS j (xmin)
 CROSS JOIN LATERAL (SELECT a.holders IS NOT NULL AND j.xmin = a.row_xmin,
                            CASE WHEN cardinality(a.holders) = 1 THEN 1
                                 ELSE @home@.@prefix@_deciding_holder(a.holders, a.written_at) END
                    ) AS r (is_current, place)
 CROSS JOIN LATERAL (SELECT a.holders[r.place], a.written_at[r.place]) AS h (holder, written_at)
  LEFT JOIN @home@.@prefix@_incarnation_states AS i ON i.incarnation = h.holder
 CROSS JOIN LATERAL (SELECT CASE WHEN @reports_children@ AND cardinality(a.holders) = 1
                                 THEN @home@.@prefix@_child_state(
                                        h.holder, @home@.@prefix@_job_pid(a.id::text, a.keys),
                                        CASE WHEN h.holder = a.taker THEN a.backend END,
                                        a.taken_at, h.written_at) END) AS c (state)
 CROSS JOIN LATERAL (SELECT i.incarnation_state IN ('exited', 'expired', 'presumed')
                            AND h.written_at <= i.incarnation_ended_at
                            OR c.state IS NOT DISTINCT FROM 'child_exited') AS s (is_dead)
 CROSS JOIN LATERAL (SELECT CASE
         WHEN NOT r.is_current THEN 'unseen'
         WHEN h.holder = '' THEN a.cause
         WHEN s.is_dead IS NOT TRUE THEN @shared_doubt@
         WHEN a.edits IS NOT NULL AND @shared_doubt@ IS NOT NULL THEN @shared_doubt@
         WHEN NOT coalesce(@takers_finish@, i.incarnation_status IS DISTINCT FROM 0) THEN 'handoff'
         WHEN NOT @can_fail@ AND (a.deaths + 1 >= @max_deaths@ OR (SELECT @home@.@prefix@_has_stops()))
         THEN @home@.@prefix@_limit_doubt(h.holder, a.id::text, a.taken_at, a.deaths) END
                    OFFSET 0) AS d (doubt)
 WHERE a.deaths = 0 OR d.doubt IS NOT NULL OR s.is_dead IS NOT TRUE
    OR @retry_at@ <= statement_timestamp()

-- Define: shared_doubt
CASE WHEN a.edits IS NOT NULL OR a.holders <> ARRAY[a.taker]
              THEN @home@.@prefix@_shared_doubt(a.taker, a.holders, a.edits, a.taken_at) END

-- Define: stop_is_futile
@takers_finish@ IS FALSE OR EXISTS (
         SELECT FROM @home@.@records@ AS a, unnest(a.holders) AS other
          WHERE a.id = job.id AND other IS DISTINCT FROM job.incarnation
            AND (cardinality(a.holders) > 1 OR other <> a.taker)
            AND NOT EXISTS (SELECT FROM @home@.@prefix@_incarnations
                             WHERE id = other AND released_at IS NOT NULL))

-- The end of a pod must not get around the doubts and the crash-loop delay of "running".
-- Define: is_sole_holder
NOT (@stop_is_futile@) AND NOT EXISTS (
         SELECT FROM @home@.@records@ AS a
          WHERE a.id = job.id
            AND (NOT @can_fail@
                 AND @home@.@prefix@_limit_doubt(job.incarnation, a.id::text, a.taken_at, a.deaths) IS NOT NULL
                 OR a.deaths > 0 AND @retry_at@ > statement_timestamp()))

-- Define: retry_at
a.taken_at + least(5 * 2 ^ least(a.deaths, 10), 3600) * interval '1 second'

-- Define: attempt_holders
(SELECT holders FROM @home@.@records@ WHERE id = judged_id::@id_type@)::text[]

-- A recurring task keeps its key. A run that has ended by itself since a stop resets the count.
-- Define: counts_as_overrun
NOT EXISTS (SELECT FROM @home@.@records@ AS a
                      WHERE a.id = wanted_id::@id_type@ AND a.ended_attempt > s.lost_at)

-- Define: other_jobs_fate
jsonb_build_object('others_fail', @settings@::jsonb ->> 'on_death' = 'fail' OR NOT @can_requeue@,
                          'others_lose_attempt', true)

-- The quotes keep one job's ID from passing for another's entry.
-- Define: version_format
'(%L %s %s %s)'

-- Define: note_requeue
UPDATE @home@.@records@
     SET holders = NULL, taker = '', deaths = CASE WHEN death.failed THEN 0 ELSE ql3_deaths END
   WHERE id = ql3_id

-- Form: column
-- Include: table-column
-- Form: any

-- Section: install
-- Include: relocate

-- Include: attach-time

-- Form: trigger
CREATE TABLE IF NOT EXISTS @home@.@records@ (
  id         @id_type@ PRIMARY KEY,
  keys       text[],                -- the key's values, unless the ID is the key itself
  row_xmin   xid NOT NULL,          -- the last version of the job's row that the trigger saw
  generation xid NOT NULL,          -- the write that added the last holder
  taken_at   timestamptz NOT NULL,
  taker      text NOT NULL,
  holders    text[],
  written_at timestamptz[],         -- the last write of each holder
  cause      text NOT NULL,         -- of the last unknown holder, if there is one
  changed    text[],                -- the columns that it changed
  joined_at  timestamptz,           -- when the last holder was added
  deaths     integer NOT NULL DEFAULT 0
);
ALTER TABLE @home@.@records@
  -- For each writer but the taker, the columns that its writes changed, one on each line.
  ADD COLUMN IF NOT EXISTS edits jsonb,
  -- The start of the last attempt under "ql3 run" that the application has ended.
  ADD COLUMN IF NOT EXISTS ended_attempt timestamptz,
  ADD COLUMN IF NOT EXISTS time_zone text,    -- of the taker
  ADD COLUMN IF NOT EXISTS backend integer;  -- its session
CREATE INDEX IF NOT EXISTS @prefix@_attempts_taken_at ON @home@.@records@ (taken_at, id);
-- Form: column
@create_records@
-- Form: any

-- What was recorded under another key, or another meaning of "running", is no evidence.
DO $$
DECLARE
  records constant regclass := '@home@.@records@';
BEGIN
  IF obj_description(records, 'pg_class') IS DISTINCT FROM @meaning@ THEN
    DELETE FROM @home@.@records@;
-- Form: trigger
    DROP TABLE IF EXISTS @home@.@prefix@_endings, @home@.@prefix@_takes;
-- Form: any
    EXECUTE format('COMMENT ON TABLE %s IS %L', records, @meaning@);
  END IF;
  IF pg_typeof((NULL::@home@.@records@).id) <> '@id_type@'::regtype THEN
    DROP VIEW IF EXISTS @source@;
    DROP FUNCTION IF EXISTS @home@.@prefix@_running_jobs(boolean);
    ALTER TABLE @home@.@records@ ALTER id TYPE @id_type@ USING NULL;
  END IF;
END $$;

-- Workers in different time zones must give one job the same ID.
CREATE OR REPLACE FUNCTION @home@.@prefix@_key_text(key anyelement) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp
SET TimeZone = 'UTC' SET DateStyle = 'ISO, YMD' SET IntervalStyle = 'iso_8601'
SET bytea_output = 'hex' SET extra_float_digits = 1 SET lc_monetary = 'C' AS $$
BEGIN
  RETURN key::text;
END $$;

-- A source's ID must be short and not empty. The planner inlines this.
CREATE OR REPLACE FUNCTION @home@.@prefix@_short_id(key text) RETURNS text LANGUAGE sql STABLE AS $$
SELECT CASE WHEN pg_catalog.octet_length(key) OPERATOR(pg_catalog.<=) 200
             AND key OPERATOR(pg_catalog.<>) '' THEN key
            ELSE pg_catalog.encode(pg_catalog.sha256(
                   pg_catalog.convert_to(key, pg_catalog.getdatabaseencoding())), 'hex') END
$$;

-- Form: trigger
-- Revision 3 had this function.
DO $$
BEGIN
  EXECUTE format('DROP FUNCTION IF EXISTS %I.%I(boolean)', @home_name@, '@prefix@_note_ending');
END $$;

-- Include: table-writes

-- A taker reports the first job that it ends. Until one has, any attempt that is over was therefore
-- ended by another process. The result is then false, as in the table of endings, and otherwise NULL.
-- Pruning notes such attempts too, so a sample of the records is enough.
CREATE OR REPLACE FUNCTION @home@.@prefix@_inferred_ending() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  IF current_setting('@cache@_none_ended', true) = statement_timestamp()::text THEN
    RETURN NULL;
  ELSIF EXISTS (SELECT FROM (SELECT * FROM @home@.@records@ ORDER BY taken_at, id LIMIT 1000) AS a
                 WHERE a.ended_attempt IS NOT NULL
                    OR a.taker <> '' AND (SELECT @running:j@ FROM @table@ AS j WHERE @matches:j@) IS NOT TRUE) THEN
    RETURN false;
  END IF;
  PERFORM set_config('@cache@_none_ended', statement_timestamp()::text, true);
  RETURN NULL;
END $$;

-- Whether a write that changed these columns looks like the statement with which jobs are taken: it
-- changes nothing that a take would not, or all of the several columns that a take does.
CREATE OR REPLACE FUNCTION @home@.@prefix@_resembles_take(
  changed text[], only_unwrapped_since date DEFAULT NULL)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN changed = '{}' OR changed && @running_columns@::text[] OR EXISTS (
    SELECT FROM @home@.@prefix@_takes AS t
     WHERE (only_unwrapped_since IS NULL OR NOT t.wrapped AND t.day >= only_unwrapped_since)
       AND (changed <@ t.columns OR cardinality(t.columns) > 1 AND t.columns <@ changed
                                    AND NOT changed <@ @ignored_columns@::text[]));
END $$;

-- Tells a takeover from an edit, for a job that several processes have written. Only a change to a
-- plain column of --running is certainly a takeover.
-- hidden: an ignored write may be the takeover of a worker that is not wrapped, and had not yet
-- taken a job in that session.
-- twice: the queue's own timeout, such as Laravel's retry_after, has given a live job to a second
-- worker.
-- edited: another job has changed this one, for example its priority, and only that worker is alive.
CREATE OR REPLACE FUNCTION @home@.@prefix@_shared_doubt(
  taker text, holders text[], edits jsonb, taken_at timestamptz)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF EXISTS (SELECT FROM jsonb_array_elements_text(edits -> '') AS edit
              WHERE @home@.@prefix@_resembles_take(string_to_array(edit, E'\n'),
                                                   (taken_at AT TIME ZONE 'UTC')::date - 1)) THEN
    RETURN 'hidden';
  END IF;
  RETURN (
    SELECT CASE WHEN count(*) FILTER (WHERE i.incarnation = taker OR wrote.like_a_take) > 1 THEN 'twice'
                WHEN NOT bool_or(i.incarnation = taker OR wrote.a_takeover IS TRUE) THEN 'edited' END
      FROM @home@.@prefix@_incarnation_states AS i,
           LATERAL (SELECT bool_or(@home@.@prefix@_resembles_take(changed)),
                           bool_or(changed && @lock_columns@::text[])
                      FROM jsonb_array_elements_text(edits -> i.incarnation) AS edit,
                           string_to_array(edit, E'\n') AS changed) AS wrote (like_a_take, a_takeover)
     WHERE i.incarnation = ANY (holders) AND i.incarnation_state = 'running');
END $$;

-- Form: any
-- Without a stop, the source need not call the next function for each job of a dead worker.
CREATE OR REPLACE FUNCTION @home@.@prefix@_has_stops() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN EXISTS (SELECT FROM @home@.@prefix@_stops);
END $$;

-- Why a dead worker's job is left for the operator, if there is no --fail.
CREATE OR REPLACE FUNCTION @home@.@prefix@_limit_doubt(
  worker text, job_id text, taken_at timestamptz, deaths integer)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  stop constant text := @home@.@prefix@_stop_effect_on(worker, job_id, taken_at);
BEGIN
  RETURN CASE WHEN stop = 'repeated' THEN 'overrun'
              WHEN stop IS DISTINCT FROM 'spared' AND deaths + 1 >= @max_deaths@ THEN 'crash loop' END;
END $$;

-- Form: trigger
-- The position of the holder that the source names. It is a dead one only if all are dead. A
-- process that outlives its wrapper, as under pm2, is not dead. If one is only presumed dead, so is
-- the job.
CREATE OR REPLACE FUNCTION @home@.@prefix@_deciding_holder(holders text[], times timestamptz[])
RETURNS integer LANGUAGE plpgsql STABLE STRICT SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (
    SELECT h.place
      FROM unnest(holders, times) WITH ORDINALITY AS h (holder, written_at, place)
      LEFT JOIN @home@.@prefix@_incarnation_states AS i ON i.incarnation = h.holder
     ORDER BY h.holder = '' DESC,
              (i.incarnation_state = 'running') IS TRUE DESC,
              (i.incarnation_state <> 'lapsed' AND h.written_at <= i.incarnation_ended_at) IS TRUE,
              (i.incarnation_status = 0 AND @takers_finish@ IS NULL) IS TRUE DESC,
              (i.incarnation_state = 'presumed') IS TRUE DESC,
              i.incarnation_ended_at DESC, h.place
     LIMIT 1);
END $$;

-- Form: any
CREATE OR REPLACE FUNCTION @home@.@prefix@_advice(doubt text, changed text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
-- Form: trigger
  columns constant text := (SELECT string_agg(quote_ident(name), ',')
                              FROM unnest(@ignored_columns@::text[] || changed) AS name);
-- Form: any
BEGIN
  RETURN CASE
-- Form: trigger
    WHEN doubt = 'taken' THEN
      'The process that took this job was not started by ql3 run, or its tag did not reach the '
      'database.'
    WHEN doubt = 'inserted' AND @inserter_runs@ THEN
      'The process that inserted this running job was not started by ql3 run.'
    WHEN doubt = 'inserted' THEN
      'This job was inserted as running. If the process that inserts a job also executes it, run: '
      '@repair@ --inserter-runs'
    WHEN doubt = 'written' AND NOT @home@.@prefix@_resembles_take(changed) THEN format(
      'A process outside ql3 run changed %s of this running job, and may have taken it over. If '
      'such a change is harmless, run: @repair@ --ignore-columns %L',
      array_to_string(changed, ', '), columns)
    WHEN doubt = 'written' THEN
      'A process outside ql3 run updated this running job, and may have taken it over.'
    WHEN doubt = 'hidden' THEN
      'A process outside ql3 run changed ignored columns of this job in the way that such a process '
      'takes jobs, and may have taken it over. Start every worker with ql3 run.'
    WHEN doubt = 'twice' THEN
      'Two live workers have taken this job, and both may be running it. Raise the queue''s own '
      'timeout above your longest job.'
    WHEN doubt = 'edited' THEN
      'The worker that took this job is not known to be alive. Another worker has changed the job, '
      'and may have taken it over. Requeue it if that worker only edits jobs.'
    WHEN doubt = 'earlier' THEN 'This job was already running when the table was attached.'
    WHEN doubt = 'unseen' THEN
      'This job was changed without being recorded, for example while triggers were disabled.'
    WHEN doubt = 'handoff' THEN
      'The process that took this job has ended, but it may have handed the job on. Recovery starts '
      'once a worker has both taken and finished a job.'
-- Form: column
    WHEN doubt = 'unnamed' THEN format(
      'Column %I does not name one worker of ql3 run. Put the environment variable QL3_WORKER in it.',
      @worker_column@)
    WHEN doubt = 'undated' THEN
      'The column of --started is not set, so the job may have been taken after its worker''s end.'
    WHEN doubt = 'stale' THEN
      'This job was taken again without a change to --worker or --started, which still name the '
      'attempt that ql3 has requeued. Every statement that takes a job must set both.'
    WHEN doubt = 'zone' THEN
      'The worker has ended, but --started has no time zone, and the job may have been taken later. '
      'State the zone: @repair@ --started "COLUMN AT TIME ZONE ''NAME''"'
-- Form: any
    WHEN doubt = 'overrun' THEN
      'The job has overrun --max-runtime twice, and its worker was stopped. Without --fail, it is '
      'left for the operator.'
    WHEN doubt = 'crash loop' THEN
      'The worker has died, and the job has reached --max-deaths (@max_deaths@). Without --fail, it '
      'is left for the operator.'
  END;
END $$;

-- The job's type, or NULL if --type raises an error for this row.
CREATE OR REPLACE FUNCTION @home@.@prefix@_job_type(ql3_id text, ql3_keys text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = @search_path@ AS $$
#variable_conflict use_column
DECLARE
  ql3_type pg_catalog.text;
BEGIN
  SELECT (@type@)::pg_catalog.text INTO ql3_type FROM @table@ WHERE @is_wanted_row@;
  RETURN pg_catalog.left(ql3_type, 200);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- The PID that the job names, or NULL.
CREATE OR REPLACE FUNCTION @home@.@prefix@_job_pid(ql3_id text, ql3_keys text[]) RETURNS integer
LANGUAGE plpgsql STABLE SET search_path = @search_path@ AS $$
#variable_conflict use_column
BEGIN
  IF NOT @has_pid@ THEN
    RETURN NULL;
  END IF;
  RETURN (SELECT nullif((@pid@)::pg_catalog.int4, 0) FROM @table@ WHERE @is_wanted_row@);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- Form: trigger
-- Whether the table is small, or has an index for --running. The settings undo the reader's.
CREATE OR REPLACE FUNCTION @home@.@prefix@_scan_is_cheap() RETURNS boolean LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET enable_seqscan = on SET enable_bitmapscan = on
SET jit = off AS $$
DECLARE
  plan json;
BEGIN
  EXECUTE $scan$EXPLAIN (FORMAT json) SELECT FROM @table@ AS j WHERE @running:j@$scan$ INTO plan;
  RETURN (plan #>> '{0, Plan, Total Cost}')::float8 <= @scan_cost_max@;
END $$;

-- IMMUTABLE makes the planner call this, and leave the scan out of the plan.
CREATE OR REPLACE FUNCTION @home@.@prefix@_may_scan() RETURNS boolean
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN @home@.@prefix@_scan_is_cheap();
END $$;

-- Include: record

-- Form: column
-- Include: column

-- Include: deletions
-- Form: any
-- Include: source

-- Include: stops

-- The time zone that the table's owner gets at login, or NULL for the server's.
CREATE OR REPLACE FUNCTION @home@.@prefix@_login_time_zone() RETURNS text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
SELECT substr(setting, length('timezone=') + 1) FROM pg_db_role_setting, unnest(setconfig) AS setting
 WHERE setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = current_user))
   AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_catalog))
   AND starts_with(lower(setting), 'timezone=')
 ORDER BY setrole DESC, setdatabase DESC LIMIT 1
$$;

-- Form: trigger
-- Reading the source costs little more for a batch than for one job. So when "ql3 watch" names its
-- batch, this notes each job whose worker has certainly ended, with the version of its row. That
-- stays true until the row is written, which changes its xmin.
CREATE OR REPLACE FUNCTION @home@.@prefix@_read_ahead() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  ql3_ids constant @id_type@[] := current_setting('ql3_transition.batch');
BEGIN
  PERFORM set_config('ql3_transition.batch', '', true),
          set_config('@cache@_dead', string_agg(
            format(@version_format@, s.id, s.run_id, s.lost_at,
                   (SELECT row_xmin FROM @home@.@records@ AS a WHERE a.id = s.id)), ''), true)
     FROM @home@.@prefix@_running_jobs(@home@.@prefix@_intact_when_planned()) AS s
    WHERE s.id = ANY (ql3_ids) AND s.incarnation_state IN ('exited', 'expired');
END $$;

-- Form: any
-- In statements on the job table, a column hides a variable, so these use only names with "ql3_".
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' SET jit = off AS $$
#variable_conflict use_column
DECLARE
  ql3_id constant @id_type@ := judged_id;
  ql3_keys text[];
  ql3_deaths integer;
  ql3_time_zone text;
  ql3_is_last boolean := false;
  ql3_is_running boolean;
-- Form: trigger
  ql3_xmin xid;
-- Form: any
  is_known_dead boolean;
  worker_state text;
  stop text;
  death record;
  must_fail boolean;
  job record;
  fate text;
BEGIN
  @check_presumption@;
  -- The lock waits for an uncommitted takeover, whose record the next statement then sees.
  SELECT a.keys, a.deaths, a.time_zone INTO ql3_keys, ql3_deaths, ql3_time_zone
    FROM (@attempts@) AS a
   WHERE a.id = ql3_id LIMIT 1;
-- Form: trigger
  SELECT xmin INTO ql3_xmin FROM @table@ WHERE @is_wanted_row@ FOR NO KEY UPDATE;
-- Form: column
  PERFORM FROM @table@ WHERE @is_wanted_row@ FOR NO KEY UPDATE;
-- Form: any
  -- This reads the source, with one check for damage in a batch of jobs.
  IF current_setting('@cache@_intact', true) IS DISTINCT FROM 'on' THEN
    PERFORM @home@.@prefix@_intact(false), set_config('@cache@_intact', 'on', true);
  END IF;
-- Form: trigger
  IF current_setting('ql3_transition.batch', true) <> '' THEN
    PERFORM @home@.@prefix@_read_ahead();
  END IF;
  is_known_dead := strpos(current_setting('@cache@_dead', true) COLLATE "C",
                          format(@version_format@, ql3_id, judged_run, judged_lost_at, ql3_xmin)) > 0;
-- Form: any
  IF is_known_dead IS NOT TRUE THEN
    SELECT incarnation_state INTO worker_state
-- Form: trigger
      FROM @home@.@prefix@_running_jobs(@home@.@prefix@_intact_when_planned())
-- Form: column
      FROM @wanted_job@
-- Form: any
     WHERE id = ql3_id AND run_id = judged_run::bigint AND lost_at = judged_lost_at;
    -- A write by a holder starts no generation, but shows that it has outlived its wrapper.
    IF NOT FOUND OR evidence ? 'ended' AND (worker_state IN ('exited', 'expired')
                                            OR worker_state = evidence ->> 'ended') IS NOT TRUE THEN
      RETURN false;
    END IF;
  END IF;

  stop := @stop_effect@;

  -- The options, and the application's own triggers, use unqualified names. A timestamp column
  -- holds the worker's local time.
  IF ql3_time_zone IS DISTINCT FROM 'UTC' THEN
    PERFORM set_config('TimeZone', coalesce(ql3_time_zone, @home@.@prefix@_login_time_zone()), true);
  END IF;
  IF @can_fail@ THEN
    SET LOCAL search_path = @search_path@;
    SELECT (@fail_when@) INTO ql3_is_last FROM @table@ WHERE @is_wanted_row@;
    SET LOCAL search_path = pg_catalog, pg_temp;
  END IF;

  death := @home@.@prefix@_count_death(judged_id, ql3_is_last, stop, ql3_deaths = 0);
  -- ql3 cannot give a spared job its attempt back, and no worker would take one that has none left.
  must_fail := @can_fail@ AND (death.failed OR ql3_is_last IS TRUE OR NOT @can_requeue@);
  ql3_deaths := greatest(ql3_deaths, death.deaths);
  @note_requeue@;

  SET LOCAL search_path = @search_path@;
  IF must_fail THEN
    @fail_statement@
  ELSE
    @requeue_statement@
    @then_statement@
  END IF;
  SET LOCAL search_path = pg_catalog, pg_temp;

  SELECT @running:@ INTO ql3_is_running FROM @table@ WHERE @is_wanted_row@;
  IF ql3_is_running THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('the job still matches --running after %s',
                       CASE WHEN must_fail THEN '--fail' ELSE '--requeue' END);
  END IF;
-- Form: trigger
  IF must_fail THEN
    DELETE FROM @home@.@records@ WHERE id = ql3_id;
  END IF;
-- Form: column
  UPDATE @home@.@records@ SET row_xmin = @home@.@prefix@_row_xmin(judged_id, keys)
   WHERE id = ql3_id AND NOT must_fail;
-- Form: any
  IF must_fail OR current_setting('@cache@_stops', true) IS DISTINCT FROM 'none' THEN
    PERFORM @home@.@prefix@_note_outcome(judged_id, judged_run, judged_lost_at, NOT must_fail);
  END IF;
  fate := CASE WHEN must_fail THEN 'failed' ELSE 'requeued' END;
  @forfeit@;
  @report_fate@;
  RETURN true;
END $$;

-- The CLI reads the options from either comment.
DO $$
DECLARE
  settings constant jsonb := @settings@::jsonb || jsonb_build_object('schema', @schema_name@);
BEGIN
  EXECUTE format('COMMENT ON FUNCTION %s(text, text, timestamptz, text, jsonb) IS %L',
                 '@transition@', settings);
-- Form: trigger
  EXECUTE format('COMMENT ON FUNCTION %s() IS %L', '@home@.@prefix@_taken', settings);
-- Form: any
END $$;

-- Include: close

-- Form: trigger
-- Section: finish
-- Records the jobs that are already running. The sort completes the scan before the first insert,
-- so that no worker waits for it.
INSERT INTO @home@.@records@
SELECT @id:j@, @keys:j@, j.xmin, j.xmin, @attached_at@, '', '{""}', ARRAY[now()], 'earlier'
  FROM @table@ AS j WHERE @running:j@ ORDER BY j.xmin::text
    ON CONFLICT DO NOTHING;
@prune@;
