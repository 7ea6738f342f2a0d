-- The functions that the triggers of table-recording.sql call, besides those of table-records.sql.

-- Whether a job has ever been ended by its taker, or by another process. Without a key, two
-- workers cannot wait for each other here.
CREATE TABLE IF NOT EXISTS ql3_home.endings (by_taker boolean NOT NULL);

CREATE OR REPLACE FUNCTION ql3_home.knows_endings(attach text) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' SET jit = off AS $$
BEGIN
  IF ql3_home.is_serializable() THEN
    RETURN false;
  ELSIF NOT EXISTS (SELECT FROM ql3_home.endings WHERE by_taker) THEN
    RETURN false;
  END IF;
  PERFORM set_config('ql3_cache.finishes', attach, false);
  RETURN true;
END $$;

-- Under SERIALIZABLE, each session adds a row without having looked, so the size is limited.
CREATE OR REPLACE FUNCTION ql3_home.note_own_ending(attach text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' AS $$
BEGIN
  IF NOT ql3_home.is_serializable() OR pg_relation_size('ql3_home.endings') < 32 * 1024 THEN
    INSERT INTO ql3_home.endings VALUES (true);
  END IF;
  PERFORM set_config('ql3_cache.finishes', attach, false);
EXCEPTION WHEN OTHERS OR assert_failure THEN
  RAISE LOG 'ql3 cannot record the end of a job: %', SQLERRM;
END $$;

-- NULL if they cannot be compared: jsonb cannot hold every json value, such as \u0000.
CREATE OR REPLACE FUNCTION ql3_home.changed_columns(old_row record, new_row record)
RETURNS text[] LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ARRAY(SELECT key FROM jsonb_each_text(to_jsonb(new_row)) AS after
                 JOIN jsonb_each_text(to_jsonb(old_row)) AS before USING (key)
                WHERE after.value IS DISTINCT FROM before.value AND 'ql3_queue.jobs'::regclass IS NOT NULL
                ORDER BY key);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- The columns that taking a job changes, apart from those of --running. Each session reports one
-- take a day. A later write to the same columns may be a takeover.
CREATE TABLE IF NOT EXISTS ql3_home.takes (
  day     date,
  wrapped boolean,
  columns text[],
  -- The columns that the take has changed by 1 or -1; see table-limits.sql.
  steps   jsonb,
  PRIMARY KEY (day, wrapped, columns)
);

CREATE OR REPLACE FUNCTION ql3_home.counted_columns(old_row record, new_row record)
RETURNS jsonb LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT jsonb_object_agg(key, step::integer)
            FROM jsonb_each(to_jsonb(new_row)) AS after JOIN jsonb_each(to_jsonb(old_row)) AS before USING (key),
                 LATERAL (SELECT CASE WHEN jsonb_typeof(after.value) = 'number' AND jsonb_typeof(before.value) = 'number'
                                      THEN after.value::numeric - before.value::numeric END) AS change (step)
           WHERE abs(step) = 1 AND 'ql3_queue.jobs'::regclass IS NOT NULL);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.note_take(
  writer text, attach text, old_row record, new_row record)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '1ms' AS $$
DECLARE
  today constant date := statement_timestamp() AT TIME ZONE 'UTC';
  note constant text := concat_ws(' ', attach, today, writer <> '');
  changed text[];
BEGIN
  IF current_setting('ql3_cache.takes', true) = note THEN
    RETURN;
  END IF;
  PERFORM set_config('ql3_cache.takes', 'unreported', false);
  BEGIN
    changed := ARRAY(SELECT name FROM unnest(ql3_home.changed_columns(old_row, new_row)) AS name
                      WHERE name <> ALL (ql3_home.running_columns()));
    IF ql3_home.may_note('ql3_home.takes', concat(writer <> '', changed)) THEN
      INSERT INTO ql3_home.takes VALUES (today, writer <> '', changed, ql3_home.counted_columns(old_row, new_row))
          ON CONFLICT DO NOTHING;
      PERFORM set_config('ql3_cache.takes', note, false);
    END IF;
  EXCEPTION WHEN OTHERS OR assert_failure THEN
    NULL;  -- A later take reports it.
  END;
END $$;

-- A write to a running row by a process that did not take it. A lease takeover can change any
-- column or none, so the writer becomes a holder. The exception is a process that takes no jobs and
-- changes only ignored columns, or nothing, as when Chancy enqueues a duplicate. Every process under
-- "ql3 run" takes jobs. A library's own request to the job's worker is no takeover, whoever sends it.
CREATE OR REPLACE FUNCTION ql3_home.note_writer(
  job_id text, job_keys text[], writer text, old_xmin xid, new_xmin xid,
  old_row record, new_row record)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  known record;
  kept record;
  columns text[];
  edit jsonb;
  is_request boolean;
BEGIN
  INSERT INTO ql3_home.records AS a (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause)
  SELECT job_id::ql3_queue.id_type, job_keys, new_xmin, new_xmin, statement_timestamp(), '', '{""}',
         ARRAY[statement_timestamp()], 'unseen'
      ON CONFLICT (id) DO UPDATE SET taker = a.taker
  RETURNING a.row_xmin, a.generation, a.taker, a.holders, a.written_at, a.cause, a.changed,
            a.joined_at, a.edits, a.deaths INTO known;

  IF known.holders IS NULL OR known.row_xmin <> old_xmin
     AND NOT ql3_home.is_only_rewritten(old_xmin, known.row_xmin, known.written_at[1]) THEN
    -- The take's own trigger may follow, and then counts on from here; see table-records.sql.
    known.deaths := CASE WHEN known.holders IS NULL OR known.cause = 'unseen' THEN known.deaths ELSE 0 END;
    SELECT new_xmin, new_xmin, '', '{""}', ARRAY[statement_timestamp()],
           CASE WHEN ql3_home.is_rewritten(old_xmin) THEN 'rewritten' ELSE 'unseen' END, NULL, NULL, NULL
      INTO known.row_xmin, known.generation, known.taker, known.holders, known.written_at,
           known.cause, known.changed, known.joined_at, known.edits;
  ELSE
    columns := ql3_home.changed_columns(old_row, new_row);
    edit := jsonb_build_array(coalesce(array_to_string(columns, E'\n'), ''));
    is_request := (ql3_home.request_columns() <> '{}' AND columns <@ ql3_home.request_columns()
                   AND NOT columns && ql3_home.running_columns()) IS TRUE;
    IF NOT is_request AND (known.edits -> writer @> edit) IS NOT TRUE THEN
      known.edits := coalesce(known.edits, '{}')
                     || jsonb_build_object(writer, coalesce(known.edits -> writer, '[]') || edit);
    END IF;

    IF writer = ANY (known.holders) THEN
      known.written_at[array_position(known.holders, writer)] := statement_timestamp();
    ELSIF NOT is_request AND
          (writer = '' AND concat(current_setting('ql3_cache.takes', true)) = ''
           AND NOT starts_with(current_setting('application_name'), 'ql3:')
           AND columns <@ (ql3_home.ignored_columns() || ql3_home.request_columns())
           AND NOT columns && ql3_home.running_columns()) IS NOT TRUE THEN
      -- Dead holders are dropped, so that the list stays short. One that exited normally stays for
      -- as long as it may have been a dispatcher. The edits of the first crashed ones stay, for retaken_jobs.
      SELECT array_agg(h.holder) FILTER (WHERE i.id IS NULL) AS holders,
             array_agg(h.written_at) FILTER (WHERE i.id IS NULL) AS written_at,
             array_agg(h.holder) FILTER (WHERE i.id IS NOT NULL AND (
               i.renewed_at <= i.shutdown_until OR (SELECT count(*) FROM jsonb_object_keys(known.edits)) > 20)) AS dropped
        INTO kept
        FROM unnest(known.holders, known.written_at) AS h (holder, written_at)
        LEFT JOIN ql3_home.incarnations AS i
               ON i.id = h.holder AND i.released_at IS NOT NULL AND h.written_at <= i.ended_at
              AND (i.wait_status IS DISTINCT FROM 0
                   OR CASE WHEN NOT ql3_home.is_serializable()
                           THEN EXISTS (SELECT FROM ql3_home.endings WHERE by_taker) END);
      known.holders := array_append(kept.holders, writer);
      known.written_at := array_append(kept.written_at, statement_timestamp());
      known.edits := known.edits - coalesce(kept.dropped, '{}');
      known.generation := new_xmin;
      known.joined_at := statement_timestamp();
      IF writer = '' THEN
        known.cause := 'written';
        known.changed := columns;
      END IF;
    END IF;
  END IF;

  INSERT INTO ql3_home.records AS a (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause)
  SELECT job_id::ql3_queue.id_type, job_keys, new_xmin, new_xmin, statement_timestamp(), '', '{""}',
         ARRAY[statement_timestamp()], 'unseen'
      ON CONFLICT (id) DO UPDATE
     SET row_xmin = new_xmin, generation = known.generation, taker = known.taker,
         holders = known.holders, written_at = known.written_at, cause = known.cause,
         changed = known.changed, joined_at = known.joined_at, edits = known.edits,
         deaths = known.deaths;
END $$;

-- A job that is deleted after its requeue must not pass its deaths on to a new job with its key.
-- Pruning covers the jobs beyond the limit.
CREATE OR REPLACE FUNCTION ql3_home.forget_deleted(jobs oid) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
SET lock_timeout = '10ms' SET enable_seqscan = off SET jit = off AS $$
BEGIN
  IF jobs = 'ql3_queue.jobs'::regclass THEN
    DELETE FROM ql3_home.records
     WHERE id = ANY (ARRAY(
             SELECT id FROM ql3_home.records AS a
              WHERE id = ANY (ARRAY(SELECT job_id::ql3_queue.id_type FROM ql3_home.deaths
                                     WHERE died_at > now() - interval '1 day' ORDER BY died_at DESC LIMIT 20))
                AND holders IS NULL AND (SELECT true FROM ql3_queue.jobs AS j WHERE ql3_home.is_job(j.*, a.id, a.keys)) IS NULL
                FOR UPDATE SKIP LOCKED));
  END IF;
END $$;

-- For "ql3 doctor": a wrapped process has inserted a running row, which ql3 would not recover without
-- --inserter-runs. A finished run leaves no other trace of that.
CREATE OR REPLACE FUNCTION ql3_home.note_inserter() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '1ms' AS $$
DECLARE
  tag constant text := substring(current_setting('application_name') FROM 'ql3:[0-9a-f]{16}');
BEGIN
  INSERT INTO ql3_home.takers (id, noted_at, client_name, last_take)
  SELECT 'inserter ' || tag, statement_timestamp(), tag, 0
   WHERE tag IS NOT NULL AND pg_relation_size('ql3_home.takers') < 8 * 1024 * 1024
     AND ql3_home.may_note('ql3_home.takers', 'inserter ' || tag)
      ON CONFLICT DO NOTHING;
  IF FOUND AND current_setting('transaction_isolation') = 'read committed' THEN
    DELETE FROM ql3_home.takers
     WHERE id IN (SELECT id FROM ql3_home.takers WHERE id LIKE 'inserter %'
                   ORDER BY noted_at DESC OFFSET 1000 FOR UPDATE SKIP LOCKED);
  END IF;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  NULL;
END $$;
