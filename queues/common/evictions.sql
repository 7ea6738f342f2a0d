-- The server keeps a lost host's sessions until its keepalive fails, which takes two hours. When the
-- host's replacement takes the free connections, no test connection succeeds, and nothing is presumed.
--
-- An open session does not show that its wrapper could report: a NAT gateway may have dropped it. So
-- a witness frees the wrapper's connection, and the usual rules decide. A live wrapper can then get in.
-- It leaves the worker's sessions alone, because a worker may not survive the loss of one.

-- The wrappers that have been silent for their whole time, as have their workers, while the caller
-- cannot connect.
CREATE FUNCTION ql3_home.incarnation_crowding(tag text, tags text[], activity timestamptz[])
RETURNS TABLE (late_tag text, late_session integer, late_renewed timestamptz, silent_since timestamptz)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  moment constant timestamptz := statement_timestamp();
  watching_since timestamptz;
BEGIN
  SELECT steady_since INTO watching_since FROM ql3_home.incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND refusal = 'connection';
  IF NOT FOUND THEN
    RETURN;
  END IF;
  RETURN QUERY
  SELECT left(i.id, 20) COLLATE "default", i.last_session, i.renewed_at, moment - i.presume_after
    FROM ql3_home.incarnations AS i
    JOIN ql3_home.witness_turns AS route USING (role, pooled)
    LEFT JOIN unnest(tags, activity) AS t (tag, active_at) ON t.tag = left(i.id, 20)
   WHERE i.role = session_user AND i.ended_at IS NULL AND i.last_session IS NOT NULL
     AND i.server_started = pg_postmaster_start_time() AND route.refused_at IS NOT NULL
     -- An outage, or a step of the clock, is no silence.
     AND greatest(i.renewed_at, i.worker_active_at, t.active_at, least(route.running_since, watching_since))
         <= least(moment, route.counted_at) - i.presume_after;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.incarnation_evicted(late_tag text, late_renewed timestamptz)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  UPDATE ql3_home.incarnations SET evicted_at = coalesce(evicted_at, statement_timestamp())
   WHERE id = (SELECT id FROM ql3_home.incarnations
                WHERE id = late_tag || '/' || session_user::text AND role = session_user
                  AND renewed_at = late_renewed FOR UPDATE SKIP LOCKED);
  RETURN FOUND;
END $$;

-- Part of a witness's turn, with the caller's privileges.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_evict(tag text, tags text[], activity timestamptz[])
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  callers_role constant text := current_setting('role');
  late record;
  is_left_over boolean;
BEGIN
  FOR late IN SELECT * FROM ql3_home.incarnation_crowding(tag, tags, activity) LOOP
    PERFORM set_config('role', 'none', true);
    is_left_over := EXISTS (
      SELECT FROM pg_stat_activity
       WHERE pid = late.late_session AND backend_start <= late.late_renewed
         AND usename = session_user AND datname = current_database()
         AND state = 'idle' AND greatest(backend_start, query_start) <= late.silent_since);
    PERFORM set_config('role', callers_role, true);
    CONTINUE WHEN NOT is_left_over;
    CONTINUE WHEN NOT ql3_home.incarnation_evicted(late.late_tag, late.late_renewed);

    PERFORM set_config('role', 'none', true);
    BEGIN
      IF pg_terminate_backend(late.late_session) THEN
        RAISE LOG 'ql3 terminated idle session % of silent wrapper % to free a connection',
                  late.late_session, late.late_tag;
      END IF;
    EXCEPTION WHEN insufficient_privilege THEN
      NULL;  -- the job waits until a connection is free
    END;
    PERFORM set_config('role', callers_role, true);
  END LOOP;
END $$;
