-- When a job of each named queue or task was last taken, for "ql3 doctor". A finished job may leave
-- no other trace. Recovery never reads this table.
CREATE UNLOGGED TABLE IF NOT EXISTS @home@.@prefix@_queue_takes (
  name     text PRIMARY KEY,
  taken_at timestamptz NOT NULL
);
DELETE FROM @home@.@prefix@_queue_takes;  -- the names may now come from another column

-- A session calls this for one take in 2 s, and writes once in 30 s for each queue. No failure
-- here affects the job's record.
CREATE OR REPLACE FUNCTION @home@.@prefix@_note_queue(job record) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '10ms' AS $$
DECLARE
  period constant text := floor(date_part('epoch', statement_timestamp()) / 30) || ':';
  marks text := current_setting('@cache@_queues', true);
  its_name text;
BEGIN
  its_name := @queue:job@;
  IF starts_with(marks, period) IS NOT TRUE THEN
    marks := period;
  END IF;
  IF strpos(marks, ':' || hashtext(its_name) || ':') = 0
     AND pg_relation_size('@home@.@prefix@_queue_takes') < 8 * 1024 * 1024 THEN
    INSERT INTO @home@.@prefix@_queue_takes VALUES (its_name, statement_timestamp())
        ON CONFLICT (name) DO UPDATE SET taken_at = excluded.taken_at;
    PERFORM set_config('@cache@_queues', marks || hashtext(its_name) || ':', false);
  END IF;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  NULL;
END $$;
