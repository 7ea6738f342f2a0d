-- The usual renewal of a wrapper without a lease, in which nothing has changed and nothing is due.

-- Returns true if it has renewed, and the wrapper has no duty. Otherwise the wrapper makes the calls that
-- this stands for: incarnation_attend, whose arguments these are, incarnation_due and incarnation_stop.
-- It takes a witness's turn only if that has no work, because those calls would not get the turn again.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_quiet(tag text, patience interval, direct boolean, saw_tag boolean)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  moment constant timestamptz := clock_timestamp();
  own_id constant text := tag || '/' || session_user::text;
  own_session constant integer := CASE WHEN patience IS NOT NULL THEN pg_backend_pid() END;
  -- It revokes no presumption, and after a crash or a failover every silence is timed again.
  unused constant text := set_config('synchronous_commit', 'off', true);
  me record;
  is_turn_free boolean := false;
BEGIN
  -- A gap, a new server and a witness's note all need incarnation_attend to see the last renewal.
  -- So does a row that was copied here, or that does not yet say where it was renewed.
  UPDATE ql3_home.incarnations SET renewed_at = moment
   WHERE id = own_id AND role = session_user AND coalesce(ended_at, presumed_on, heard_at, presumed_at) IS NULL
     AND renewed_at BETWEEN clock_timestamp() - lease / 3 AND moment AND server_started = pg_postmaster_start_time()
     AND renewed_in = tableoid AND renewed_db = (SELECT oid FROM pg_database WHERE datname = current_database())
  RETURNING role, pooled, lease, freezes, forfeited, stoppable, presume_after, tag_seen, backend, last_session, recovers, refusal
       INTO me;
  IF NOT FOUND OR me.freezes OR me.forfeited OR NOT me.stoppable
     OR (me.presume_after, me.tag_seen) IS DISTINCT FROM (patience, saw_tag)
     OR me.backend IS DISTINCT FROM (CASE WHEN direct THEN own_session END)
     OR me.last_session IS DISTINCT FROM (CASE WHEN NOT me.pooled THEN own_session END)
     OR me.recovers IS NOT TRUE AND me.recovers IS DISTINCT FROM ql3_home.caller_may_recover() THEN
    RETURN false;
  END IF;

  BEGIN
    IF patience IS NOT NULL THEN
      -- Under an old snapshot, the row has thousands of versions. A backward scan meets the newest first.
      PERFORM FROM ql3_home.witness_turns
        WHERE role = me.role AND pooled BETWEEN me.pooled AND me.pooled
          AND taken_at BETWEEN moment - interval '1 s' AND moment + interval '1 s'
        ORDER BY pooled DESC LIMIT 1;
      is_turn_free := NOT FOUND;
    END IF;
    -- Among witnesses, only the one with the turn expires the leases and releases the exits of its role.
    IF patience IS NULL OR is_turn_free THEN
      IF EXISTS (SELECT FROM ql3_home.incarnations WHERE role = me.role AND ended_at IS NOT NULL AND released_at IS NULL)
         OR EXISTS (SELECT FROM ql3_home.incarnations
                     WHERE role = me.role AND ended_at IS NULL AND leased_at < moment - me.lease * 1.5)
         OR is_turn_free AND ql3_home.may_be_late(own_id) THEN
        RETURN false;
      END IF;
    END IF;
    IF EXISTS (SELECT FROM ql3_home.stops
                WHERE incarnation = own_id AND outcome IS NULL AND (accepted_at IS NULL AND expires_at <= moment) IS NOT TRUE)
       OR ql3_home.stall_limit() IS NOT NULL AND EXISTS (SELECT FROM ql3_home.stalls WHERE own_id = ANY (suspects))
       OR me.recovers AND EXISTS (SELECT FROM ql3_inline.due_check AS due) THEN
      RETURN false;
    END IF;
  EXCEPTION WHEN OTHERS THEN
    RETURN false;  -- A table of the duties is locked or damaged, which must not fail a renewal.
  END;
  -- A write within the block above would take a subtransaction ID for each queue.
  IF is_turn_free THEN
    PERFORM ql3_home.claim_turn(own_id, me.pooled, me.refusal, false);
  END IF;
  RETURN true;
END $$;

-- The expression catalog_mark of src/cli/run/registry.cpp, which takes longer to plan than to run.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_catalog() RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT count(*) || ' ' || coalesce(sum(xmin::text::bigint), 0) FROM pg_class
           WHERE relkind = 'r' AND relname LIKE 'ql3%!_incarnations' ESCAPE '!');
END $$;
