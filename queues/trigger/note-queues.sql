-- Fills the table of queue-takes.sql. A session calls this for at most one take in 2 s. It writes
-- once in 30 s for each queue, or ten times within --restart-stalled if that is more often. No failure
-- here affects the job's record.
CREATE OR REPLACE FUNCTION ql3_home.note_queue(job anyelement, its_worker text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '10ms' AS $$
DECLARE
  period constant text := floor(date_part('epoch', statement_timestamp())
                                / least(30, date_part('epoch', ql3_home.stall_limit()) / 10)) || ':';
  marks text := current_setting('ql3_cache.queues', true);
  its_name text;
  mark text;
BEGIN
  its_name := CASE WHEN 'ql3_queue.jobs'::regclass IS NOT NULL THEN ql3_home.queue_of(job) END;
  mark := hashtext(coalesce(its_worker, '') || its_name) || ':';
  IF starts_with(marks, period) IS NOT TRUE THEN
    marks := period;
  END IF;
  IF strpos(marks, ':' || mark) = 0 AND ql3_home.takes_fit() AND ql3_home.may_note('ql3_home.queue_takes', mark) THEN
    INSERT INTO ql3_home.queue_takes
    VALUES (its_name, coalesce(its_worker, ''), statement_timestamp(), current_setting('TimeZone'))
        ON CONFLICT (worker, name) DO UPDATE SET taken_at = excluded.taken_at;
    PERFORM set_config('ql3_cache.queues', marks || mark, false);
  END IF;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  NULL;
END $$;

-- The trigger notes the takes, so a supervisor has none to look for.
CREATE OR REPLACE FUNCTION ql3_home.sample_takes() RETURNS void LANGUAGE sql AS $$ SELECT $$;
