-- The template for "ql3 attach --table", and for presets that only declare its options.
-- src/cli/presets/table/placeholders.cpp defines the placeholders that come from the options.
--
-- The trigger keeps one record for each running job. It lists the job's holders: every process that
-- has written the row since it was taken, and so may be executing it. A holder is an incarnation of
-- "ql3 run", or '' for any other process. A job is requeued only when every holder is dead.

-- Revision: 4
-- Max-deaths: 5

-- Section: notes
-- Start each worker with "ql3 run --presume-dead 60s -- COMMAND". Wrap only the process that executes jobs.
-- Limitation: a job that is handed to another process without a write to its row can be requeued
-- while it runs, because ql3 sees only the process that marked it as running. If your jobs are
-- handed on, let the executor write a column, and add it to --running: AND worker_id IS NOT NULL.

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

-- Define: event
INSERT OR UPDATE OR DELETE

-- The end of an attempt deletes its record. Only a dropped partition or a hidden write leaves one.
-- Define: prune_rate
0.0005

-- Define: variables
  job_id @id_type@;
  job_keys pg_catalog.text[];
  writer pg_catalog.text;
  job_taker pg_catalog.text;
  change pg_catalog.text;

-- Define: taken
(TG_OP OPERATOR(pg_catalog.=) 'DELETE' OR @running:NEW@
         OR TG_OP OPERATOR(pg_catalog.=) 'UPDATE' AND @running:OLD@)

-- Define: prepare
    writer := coalesce(worker[2], '');
    change := CASE WHEN TG_OP OPERATOR(pg_catalog.=) 'DELETE' THEN 'ended'
                   WHEN TG_OP OPERATOR(pg_catalog.=) 'INSERT' THEN 'inserted'
                   WHEN (@running:NEW@ AND @reparse@) IS NOT TRUE THEN 'ended'
                   WHEN @running:OLD@ THEN 'written'
                   ELSE 'taken' END;
    IF change OPERATOR(pg_catalog.=) 'ended' THEN
      job_id := CASE WHEN @reparse@ THEN @id:OLD@ END;
    ELSE
      job_id := CASE WHEN @reparse@ THEN @id:NEW@ END;
      job_keys := CASE WHEN @reparse@ THEN @keys:NEW@ END;
      IF change OPERATOR(pg_catalog.<>) 'written' AND @note_is_due@
         AND (change OPERATOR(pg_catalog.=) 'taken' OR @inserter_runs@) THEN
        @note_taker@
      END IF;
    END IF;

-- A session's first write need not take a job.
-- Define: first_take

-- A record without holders is that of a job that ql3 has requeued, and carries its deaths into the
-- next attempt. Any other end resets them: a recurring task keeps its key, and would otherwise fail
-- after five deploys. A web process may insert a running row for another process to execute.
-- Define: record
IF change OPERATOR(pg_catalog.=) 'ended' THEN
        DELETE FROM @home@.@records@
         WHERE id OPERATOR(pg_catalog.=) job_id
           AND (holders IS NOT NULL OR TG_OP OPERATOR(pg_catalog.=) 'DELETE')
        RETURNING taker INTO job_taker;
        IF job_taker OPERATOR(pg_catalog.<>) ''
           AND (pg_catalog.current_setting('@cache@_finishes', true)
                OPERATOR(pg_catalog.=) @endings_identity@) IS NOT TRUE THEN
          PERFORM @home@.@prefix@_note_ending(job_taker OPERATOR(pg_catalog.=) writer);
        END IF;
      ELSIF change OPERATOR(pg_catalog.=) 'written' THEN
        UPDATE @home@.@records@
           SET row_xmin = NEW.xmin,
               written_at[pg_catalog.array_position(holders, writer)]
                 = pg_catalog.statement_timestamp()
         WHERE id OPERATOR(pg_catalog.=) job_id AND row_xmin OPERATOR(pg_catalog.=) OLD.xmin
           AND writer OPERATOR(pg_catalog.=) ANY (holders);
        IF NOT FOUND THEN
          PERFORM @home@.@prefix@_note_writer(job_id::pg_catalog.text, job_keys, writer, OLD.xmin,
                                              NEW.xmin, OLD, NEW);
        END IF;
      ELSE
        job_taker := CASE WHEN change OPERATOR(pg_catalog.=) 'taken' OR @inserter_runs@
                          THEN writer ELSE '' END;
        INSERT INTO @home@.@records@ AS a
        VALUES (job_id, job_keys, NEW.xmin, NEW.xmin, pg_catalog.statement_timestamp(), job_taker,
                ARRAY[job_taker], ARRAY[pg_catalog.statement_timestamp()], change)
            ON CONFLICT (id) DO UPDATE
           SET row_xmin = excluded.row_xmin, generation = excluded.generation,
               taken_at = excluded.taken_at, taker = excluded.taker, holders = excluded.holders,
               written_at = excluded.written_at, cause = excluded.cause, joined_at = NULL,
               deaths = CASE WHEN a.holders IS NULL THEN a.deaths ELSE 0 END;
      END IF

-- One transaction can use all three statements of "record", so that a success of one proves too
-- little about the others.
-- Define: records_fit
ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum)
          = '{id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause,
              changed, joined_at, deaths}'
      AND has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, 'INSERT')
      AND has_table_privilege(c.oid, 'UPDATE') AND has_table_privilege(c.oid, 'DELETE')
      AND has_function_privilege(
            '@home@.@prefix@_note_writer(text, text[], text, xid, xid, record, record)', 'EXECUTE')
      AND has_function_privilege('@home@.@prefix@_note_ending(boolean)', 'EXECUTE')

-- Changes when the table is created again, so that no session relies on what the former one held.
-- Define: endings_identity
'@home@.@prefix@_endings'::pg_catalog.regclass::pg_catalog.oid::pg_catalog.text

-- A subquery for each record, because a join could read the whole job table.
-- Define: finished
coalesce((SELECT NOT (@running:j@ IS TRUE
                                 OR a.holders IS NULL AND a.taken_at > now() - interval '30 days')
                       FROM @table@ AS j WHERE @matches:j@ LIMIT 1), true)

-- Define: other_damage
(SELECT format(CASE WHEN a.attname IS NULL THEN 'the table has no column %I'
                           ELSE 'key column %I has another type' END, wanted.name)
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
               joined_at, deaths
          FROM @home@.@records@
        UNION ALL
        SELECT @id:j@, @keys:j@, NULL, NULL, @attached_at@, NULL, NULL, NULL, NULL, NULL, 0
          FROM @table@ AS j
         WHERE @home@.@prefix@_may_scan() AND @running:j@
           AND NOT EXISTS (SELECT FROM @home@.@records@ AS a WHERE a.id = @id:j@)

-- Until a job has been ended by the process that took it, that process may be a dispatcher, which
-- marks jobs as running and hands them on. A normal exit is then no evidence. Nor is any death,
-- once another process has ended a job.
-- Define: takers_finish
(SELECT bool_or(by_taker) FROM @home@.@prefix@_endings)

-- Define: source_columns
id @id_type@, run_id bigint, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, ql3_advice text

-- Define: later_columns
, incarnation_host text

-- A record counts only if the trigger saw the row's last version: a disabled trigger, or
-- session_replication_role = replica, hides a takeover. CASE and OFFSET keep the planner from
-- starting at the job table. In a crash loop, a dead worker's job is listed only after a delay.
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
            WHEN h.written_at > i.incarnation_ended_at THEN 'lapsed' ELSE i.incarnation_state END,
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
 CROSS JOIN LATERAL (SELECT i.incarnation_state IN ('exited', 'expired', 'presumed')
                            AND h.written_at <= i.incarnation_ended_at) AS s (is_dead)
 CROSS JOIN LATERAL (SELECT CASE
         WHEN NOT r.is_current THEN 'unseen'
         WHEN h.holder = '' THEN a.cause
         WHEN s.is_dead IS NOT TRUE THEN NULL
         WHEN NOT coalesce(@takers_finish@, i.incarnation_status IS DISTINCT FROM 0) THEN 'handoff'
         WHEN NOT @can_fail@ AND a.deaths + 1 >= @max_deaths@ THEN 'crash loop' END) AS d (doubt)
 WHERE a.deaths = 0 OR d.doubt IS NOT NULL OR s.is_dead IS NOT TRUE
    OR @retry_at@ <= statement_timestamp()

-- Define: stop_is_futile
@takers_finish@ IS FALSE OR EXISTS (
         SELECT FROM @home@.@records@ AS a, unnest(a.holders) AS other
          WHERE a.id = job.id AND other <> job.incarnation
            AND NOT EXISTS (SELECT FROM @home@.@prefix@_incarnations
                             WHERE id = other AND released_at IS NOT NULL))

-- The end of a pod must not get around the doubts and the crash-loop delay of "running".
-- Define: is_sole_holder
NOT (@stop_is_futile@) AND NOT EXISTS (
         SELECT FROM @home@.@records@ AS a
          WHERE a.id = job.id
            AND (NOT @can_fail@ AND a.deaths + 1 >= @max_deaths@
                 OR a.deaths > 0 AND @retry_at@ > statement_timestamp()))

-- Define: retry_at
a.taken_at + least(5 * 2 ^ least(a.deaths, 10), 3600) * interval '1 second'

-- Define: attempt_holders
(SELECT holders FROM @home@.@records@ WHERE id = judged_id::@id_type@)::text[]

-- Section: install
-- Include: relocate

-- Include: attach-time

-- The trigger's INSERT relies on the order of the columns.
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
CREATE INDEX IF NOT EXISTS @prefix@_attempts_taken_at ON @home@.@records@ (taken_at, id);

-- What was recorded under another key, or another meaning of "running", is no evidence.
DO $$
DECLARE
  records constant regclass := '@home@.@records@';
BEGIN
  IF obj_description(records, 'pg_class') IS DISTINCT FROM @meaning@ THEN
    DELETE FROM @home@.@records@;
    DROP TABLE IF EXISTS @home@.@prefix@_endings;
    EXECUTE format('COMMENT ON TABLE %s IS %L', records, @meaning@);
  END IF;
  IF pg_typeof((NULL::@home@.@records@).id) <> '@id_type@'::regtype THEN
    DROP VIEW IF EXISTS @source@;
    DROP FUNCTION IF EXISTS @home@.@prefix@_running_jobs(boolean);
    ALTER TABLE @home@.@records@ ALTER id TYPE @id_type@ USING NULL;
  END IF;
END $$;

-- Whether a job has ever been ended by its taker, or by another process. Without a key, two
-- workers cannot wait for each other here.
CREATE TABLE IF NOT EXISTS @home@.@prefix@_endings (by_taker boolean NOT NULL);

CREATE OR REPLACE FUNCTION @home@.@prefix@_note_ending(is_taker boolean) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' SET jit = off AS $$
BEGIN
  IF EXISTS (SELECT FROM @home@.@prefix@_endings WHERE by_taker) THEN
    PERFORM set_config('@cache@_finishes', @endings_identity@, false);
  ELSIF is_taker OR NOT EXISTS (SELECT FROM @home@.@prefix@_endings) THEN
    INSERT INTO @home@.@prefix@_endings VALUES (is_taker);
  END IF;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  RAISE LOG 'ql3 cannot record the end of a job: %', SQLERRM;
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

-- A write to a running row by a process that is not yet a holder. A lease takeover can change any
-- column or none, so the writer becomes a holder unless it changed only ignored columns.
CREATE OR REPLACE FUNCTION @home@.@prefix@_note_writer(
  job_id text, job_keys text[], writer text, old_xmin xid, new_xmin xid,
  old_row record, new_row record)
RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  known record;
  columns text[];
BEGIN
  SELECT holders, written_at INTO known FROM @home@.@records@
   WHERE id = job_id::@id_type@ AND row_xmin = old_xmin AND holders IS NOT NULL AND @reparse@;
  IF NOT FOUND THEN
    INSERT INTO @home@.@records@
    VALUES (job_id::@id_type@, job_keys, new_xmin, new_xmin, statement_timestamp(), '', '{""}',
            ARRAY[statement_timestamp()], 'unseen')
        ON CONFLICT (id) DO UPDATE
       SET row_xmin = new_xmin, generation = new_xmin, taker = '', holders = excluded.holders,
           written_at = excluded.written_at, cause = excluded.cause;
    RETURN;
  END IF;

  BEGIN  -- This block writes nothing, so it uses no transaction ID.
    columns := ARRAY(SELECT key FROM jsonb_each_text(to_jsonb(new_row)) AS after
                       JOIN jsonb_each_text(to_jsonb(old_row)) AS before USING (key)
                      WHERE after.value IS DISTINCT FROM before.value ORDER BY key);
  EXCEPTION WHEN OTHERS THEN
    NULL;  -- jsonb cannot hold every json value, such as \u0000.
  END;
  IF columns <> '{}' AND columns <@ @ignored_columns@::text[] THEN
    UPDATE @home@.@records@ SET row_xmin = new_xmin WHERE id = job_id::@id_type@;
    RETURN;
  END IF;

  -- Dead holders are dropped, so that the list stays short. One that exited normally stays for as
  -- long as it may have been a dispatcher.
  SELECT array_agg(h.holder) AS holders, array_agg(h.written_at) AS written_at INTO known
    FROM unnest(known.holders, known.written_at) AS h (holder, written_at)
   WHERE NOT EXISTS (SELECT FROM @home@.@prefix@_incarnations AS i
                      WHERE i.id = h.holder AND i.released_at IS NOT NULL
                        AND h.written_at <= i.ended_at
                        AND (i.wait_status IS DISTINCT FROM 0 OR @takers_finish@));
  UPDATE @home@.@records@
     SET row_xmin = new_xmin, generation = new_xmin, joined_at = statement_timestamp(),
         holders = array_append(known.holders, writer),
         written_at = array_append(known.written_at, statement_timestamp()),
         cause = CASE WHEN writer = '' THEN 'written' ELSE cause END,
         changed = CASE WHEN writer = '' THEN columns ELSE changed END
   WHERE id = job_id::@id_type@;
END $$;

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
              i.incarnation_ended_at DESC, h.place DESC
     LIMIT 1);
END $$;

CREATE OR REPLACE FUNCTION @home@.@prefix@_advice(doubt text, changed text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  columns constant text := (SELECT string_agg(quote_ident(name), ',')
                              FROM unnest(@ignored_columns@::text[] || changed) AS name);
BEGIN
  RETURN CASE
    WHEN doubt = 'taken' THEN
      'The process that took this job was not started by ql3 run, or its tag did not reach the '
      'database.'
    WHEN doubt = 'inserted' AND @inserter_runs@ THEN
      'The process that inserted this running job was not started by ql3 run.'
    WHEN doubt = 'inserted' THEN
      'This job was inserted as running. If the process that inserts a job also executes it, run: '
      '@repair@ --inserter-runs'
    WHEN doubt = 'written' AND changed <> '{}' THEN format(
      'A process outside ql3 run changed %s of this running job, and may have taken it over. If '
      'such a change is harmless, run: @repair@ --ignore-columns %L',
      array_to_string(changed, ', '), columns)
    WHEN doubt = 'written' THEN
      'A process outside ql3 run updated this running job, and may have taken it over.'
    WHEN doubt = 'earlier' THEN 'This job was already running when the table was attached.'
    WHEN doubt = 'unseen' THEN
      'This job was changed without being recorded, for example while triggers were disabled.'
    WHEN doubt = 'handoff' THEN
      'The process that took this job has ended, but it may have handed the job on: no job has yet '
      'been finished by the process that took it.'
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

-- Include: source

-- Include: stops

-- In statements on the job table, a column hides a variable, so these use only names with "ql3_".
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
#variable_conflict use_column
DECLARE
  ql3_id constant @id_type@ := judged_id;
  ql3_keys text[];
  ql3_deaths integer;
  ql3_is_last boolean;
  ql3_is_running boolean;
  worker_state text;
  stop text;
  death record;
  must_fail boolean;
  job record;
  fate text;
BEGIN
  @check_presumption@;
  -- The lock waits for an uncommitted takeover, whose record the next statement then sees.
  SELECT a.keys, a.deaths INTO ql3_keys, ql3_deaths FROM (@attempts@) AS a
   WHERE a.id = ql3_id LIMIT 1;
  PERFORM FROM @table@ WHERE @is_wanted_row@ FOR NO KEY UPDATE;
  SELECT incarnation_state INTO worker_state FROM @source@
   WHERE id = ql3_id AND run_id = judged_run::bigint AND lost_at = judged_lost_at;
  -- A write by a holder starts no generation, but shows that it has outlived its wrapper.
  IF NOT FOUND OR evidence ? 'ended' AND (worker_state IN ('exited', 'expired')
                                          OR worker_state = evidence ->> 'ended') IS NOT TRUE THEN
    RETURN false;
  END IF;

  stop := @stop_effect@;
  IF ql3_deaths = 0 THEN
    DELETE FROM @home@.@prefix@_deaths WHERE job_id = judged_id;
  END IF;

  -- The options, and the application's own triggers, use unqualified names.
  SET LOCAL search_path = @search_path@;
  SELECT (@fail_when@) INTO ql3_is_last FROM @table@ WHERE @is_wanted_row@;
  SET LOCAL search_path = pg_catalog, pg_temp;

  death := @home@.@prefix@_count_death(judged_id, ql3_is_last, stop);
  must_fail := @can_fail@ AND (death.failed OR NOT @can_requeue@);
  ql3_deaths := greatest(ql3_deaths, death.deaths);
  UPDATE @home@.@records@
     SET holders = NULL, taker = '', deaths = CASE WHEN death.failed THEN 0 ELSE ql3_deaths END
   WHERE id = ql3_id;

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
  IF must_fail THEN
    DELETE FROM @home@.@records@ WHERE id = ql3_id;
  END IF;
  IF stop IS NOT NULL OR must_fail THEN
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
  EXECUTE format('COMMENT ON FUNCTION %s() IS %L', '@home@.@prefix@_taken', settings);
END $$;

-- Include: close

-- Section: finish
-- Records the jobs that are already running. The sort completes the scan before the first insert,
-- so that no worker waits for it.
INSERT INTO @home@.@records@
SELECT @id:j@, @keys:j@, j.xmin, j.xmin, @attached_at@, '', '{""}', ARRAY[now()], 'earlier'
  FROM @table@ AS j WHERE @running:j@ ORDER BY j.xmin::text
    ON CONFLICT DO NOTHING;
DELETE FROM @home@.@records@
 WHERE ctid = ANY (ARRAY(SELECT a.ctid FROM @home@.@records@ AS a
                          WHERE @finished@ FOR UPDATE SKIP LOCKED));
