-- The functions that --table needs with --worker and --started; see table.sql.

-- An ID is the key, or the text of a row with the key's values, unless it is a hash.
CREATE OR REPLACE FUNCTION ql3_home.keys_of(job_id text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF ql3_home.key_size() = 1 THEN
    RETURN ARRAY[job_id];
  END IF;
  RETURN ARRAY(SELECT coalesce(field[2], regexp_replace(field[1], E'(["\\\\])\\1', E'\\1', 'g'))
                 FROM regexp_matches(job_id, '[(,](?:"((?:[^"]|"")*)"|([^",()]+))', 'g') AS field);
END $$;

CREATE OR REPLACE FUNCTION ql3_home.is_local() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF to_regclass('pg_dist_partition') IS NULL THEN
    RETURN true;
  END IF;
  RETURN NOT EXISTS (SELECT FROM pg_dist_partition WHERE logicalrelid = 'ql3_queue.jobs'::regclass);
END $$;

-- A timestamp column may be in any time zone, and all zones differ by multiples of 15 minutes. So the
-- start is the latest such reading that is not in the future. A worker's clock may be slightly fast.
CREATE OR REPLACE FUNCTION ql3_home.latest_start(started timestamptz) RETURNS timestamptz LANGUAGE sql STABLE AS $$
SELECT CASE WHEN ql3_home.start_is_exact() OR NOT isfinite(started) THEN started
            ELSE started + interval '15 minutes' * least(48, floor(
                   (date_part('epoch', statement_timestamp()) + 5 - date_part('epoch', started)) / 900)) END
$$;

-- For table-limits.sql. Only a trigger sees what a take changes.
CREATE OR REPLACE FUNCTION ql3_home.seen_step(counter name) RETURNS integer
LANGUAGE sql IMMUTABLE AS $$ SELECT NULL::integer $$;

-- The cause of a doubt, its code in brackets, and its remedy. No name may come before the code.
CREATE OR REPLACE FUNCTION ql3_home.advice(doubt text, changed text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN CASE
    WHEN doubt = 'unnamed' THEN format(
      'The job does not name one worker of ql3 run [unnamed_worker]. Put the environment variable '
      'QL3_WORKER in column %I. For the name of a pod, use a custom source with the column pod instead.', ql3_home.worker_column())
    WHEN doubt = 'undated' THEN
      'The column of --started holds no time, so the job may have been taken after its worker''s end '
      '[no_start]. Every statement that takes a job must set it.'
    WHEN doubt = 'stale' THEN
      'This job is running again without a change to --worker or --started, which still name the '
      'attempt that ql3 has ended [stale_worker]. Every statement that marks a job as running must set both.'
    WHEN doubt = 'zone' THEN
      'The worker has ended, but --started has no time zone, and the job may have been taken later '
      '[no_time_zone]. State the zone: ' || ql3_home.repair_command() || ' --started "COLUMN AT TIME ZONE ''NAME''"'
    ELSE ql3_home.limit_advice(doubt)
  END;
END $$;

-- Replaces that of defaults.sql. A short attempt may never be seen to run, but the row can still name it.
-- Nothing less ends a record, because it also guards a live job whose taker has not replaced the dead
-- worker's name. --requeue may set the start too, and a pool keeps its name when a child dies.
CREATE OR REPLACE FUNCTION ql3_home.prune_batch(is_first boolean, is_recent boolean) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  forgotten bigint;
BEGIN
  PERFORM ql3_home.intact(true);
  PERFORM ql3_home.prune() WHERE is_first;
  DELETE FROM ql3_home.records AS a
   WHERE id = ANY (ARRAY(SELECT id FROM ql3_home.records ORDER BY random() LIMIT 200))
     AND (SELECT ql3_worker <> '' AND ql3_started > a.lost_at AND ql3_xmin IS DISTINCT FROM a.row_xmin
                 AND (ql3_worker <> a.worker_name OR ql3_started > a.requeued_at)
            FROM ql3_home.resting_row(a.id::text, a.keys));
  GET DIAGNOSTICS forgotten = ROW_COUNT;
  RETURN forgotten > 100;
END $$;

-- Replaces that of defaults.sql. A job's deaths are forgotten only if its next attempt is seen, which is
-- likely to come soon. And a launcher may write the row of a job whose process has crashed already.
CREATE OR REPLACE FUNCTION ql3_home.upkeep_pause() RETURNS interval
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN least((SELECT least(greatest((now() - requeued_at) / 2, '2 s'), '1 min')
                  FROM ql3_home.records WHERE deaths > 0 ORDER BY requeued_at DESC LIMIT 1),
               (SELECT interval '10 s' FROM ql3_home.incarnations WHERE ended_at > now() - interval '1 min' LIMIT 1));
END $$;
