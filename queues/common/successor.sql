-- A scheduled command may end too soon to be a witness. This returns the milliseconds until the first
-- presumption that a running job awaits, or NULL. A wrapper whose worker has exited stays for it if it
-- is near, under a new incarnation. It need not if another witness is running.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_awaited(tag text) RETURNS bigint
LANGUAGE plpgsql STABLE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' SET jit = off AS $$
DECLARE
  me record;
  late record;
BEGIN
  SELECT pooled, ended_at IS NOT NULL OR wait_status IS NOT NULL AND NOT has_worker AS is_leaving INTO me
    FROM ql3_home.incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user;
  IF NOT FOUND OR me.is_leaving AND EXISTS (
       SELECT FROM ql3_home.incarnations
        WHERE role = session_user AND ended_at IS NULL AND pooled >= me.pooled AND presume_after IS NOT NULL
          AND presumed_on IS NULL AND refusal IS NULL AND renewed_at > now() - interval '3 s') THEN
    RETURN NULL;
  END IF;
  -- The requeue that follows a presumption may need a witness to terminate the worker's transaction.
  FOR late IN
    SELECT i.id, CASE WHEN i.presumed_at IS NOT NULL THEN '0'
                      ELSE least(i.closed_clock + ql3_home.closed_window(i.presume_after),
                                 i.heard_clock + i.presume_after) - route.clock END AS time_left
      FROM ql3_home.incarnations AS i JOIN ql3_home.witness_turns AS route USING (role, pooled)
     WHERE i.role = session_user AND i.ended_at IS NULL AND i.pooled <= me.pooled
       AND i.presumed_on = pg_postmaster_start_time()
       AND NOT ql3_home.is_copied(i.tableoid, i.renewed_in, i.renewed_db, i.renewed_system)
       AND (i.presumed_at < now() - interval '3 s' OR route.refused_at > now() - interval '10 s') IS NOT TRUE
     ORDER BY 2
  LOOP
    EXIT WHEN (late.time_left <= interval '65 s') IS NOT TRUE;
    IF ql3_home.incarnation_has_job(left(late.id, 20)) THEN
      RETURN greatest(ceil(date_part('epoch', late.time_left) * 1000), 0);
    END IF;
  END LOOP;
  RETURN NULL;
END $$;
