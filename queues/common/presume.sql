-- "ql3 run --presume-dead": a wrapper that never freezes its worker, and may be presumed dead by
-- another wrapper of its role, the witness. There are two rules:
--
-- closed: the wrapper's session and all tagged sessions have been gone for 7 seconds.
-- silent: for presume_after, the wrapper has not renewed and no tagged session has been active.
--
-- Time counts only while the witness renews on one connection without a gap. A renewal revokes a
-- presumption. Once a job has been requeued on it, the wrapper must kill its worker instead.

-- Witnesses take turns, so that a renewal costs the same however many wrappers there are. The
-- steadiest one gets every turn that it asks for, because its clocks are the first to run out.
CREATE TABLE IF NOT EXISTS @home@.@prefix@_witness_turns (
  role           name,
  pooled         boolean,
  taken_at       timestamptz NOT NULL,
  steadiest      timestamptz NOT NULL,  -- the steady_since of that witness
  steadiest_at   timestamptz NOT NULL,  -- its last turn
  PRIMARY KEY (role, pooled)
);

DROP TRIGGER IF EXISTS ql3_guard ON @home@.@prefix@_witness_turns;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON @home@.@prefix@_witness_turns
  FOR EACH STATEMENT EXECUTE FUNCTION @home@.@prefix@_incarnation_guard();

-- Renews as incarnation_renew does, whose results released wrappers rely on. There is one more
-- result, 'forfeited'. `is_witness` asks the caller to call incarnation_witness.
--
-- patience: the argument of --presume-dead, or NULL.
-- direct: the end of the caller's session would show that its container has ended.
-- reconnected: the caller has lost its connection since its last renewal.
CREATE OR REPLACE FUNCTION @home@.@prefix@_incarnation_attend(
  tag text, will_freeze boolean, patience interval, direct boolean, saw_tag boolean,
  reconnected boolean, OUT result text, OUT is_witness boolean)
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms'
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  own_backend constant integer := CASE WHEN direct AND patience IS NOT NULL THEN pg_backend_pid() END;
  me record;
  moment timestamptz;
  was_away boolean;
BEGIN
  is_witness := false;
  IF patience < '12 seconds' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'a worker is presumed dead after at least 12 seconds';
  END IF;
  SELECT * INTO me FROM @home@.@prefix@_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL
     FOR UPDATE;
  moment := clock_timestamp();
  was_away := me.server_started IS NOT NULL
              AND (reconnected OR me.renewed_at < moment - me.lease / 3);
  -- The clock may step back, so a renewal erases these times instead of outdating them.
  IF FOUND AND (was_away OR coalesce(me.heard_at, me.closed_at, me.presumed_at) IS NOT NULL
                OR (me.presume_after, me.backend, me.tag_seen)
                   IS DISTINCT FROM (patience, own_backend, saw_tag)) THEN
    UPDATE @home@.@prefix@_incarnations
       SET presume_after = patience, backend = own_backend, tag_seen = saw_tag,
           heard_at = NULL, closed_at = NULL, presumed_at = NULL, presumed_by = NULL,
           steady_since = CASE WHEN was_away THEN moment ELSE steady_since END,
           away_since = CASE WHEN was_away THEN renewed_at ELSE away_since END,
           returned_at = CASE WHEN was_away THEN moment ELSE returned_at END
     WHERE id = me.id;
  END IF;

  result := @home@.@prefix@_incarnation_renew(tag, will_freeze);
  IF me.forfeited THEN
    result := 'forfeited';
  END IF;
  IF patience IS NULL OR result NOT IN ('renewed', 'release') THEN
    RETURN;
  END IF;

  SELECT id, pooled, steady_since, renewed_at INTO me FROM @home@.@prefix@_incarnations
   WHERE id = me.id;
  moment := me.renewed_at;
  UPDATE @home@.@prefix@_witness_turns AS t
     SET taken_at = moment,
         steadiest = CASE WHEN turn.is_steadiest THEN me.steady_since ELSE steadiest END,
         steadiest_at = CASE WHEN turn.is_steadiest THEN moment ELSE steadiest_at END
    FROM (SELECT is_steadiest
            FROM @home@.@prefix@_witness_turns,
                 LATERAL (SELECT me.steady_since <= steadiest
                              OR abs(extract(epoch FROM moment - steadiest_at)) > 3) AS s (is_steadiest)
           WHERE role = session_user AND pooled = me.pooled
             AND (is_steadiest OR abs(extract(epoch FROM moment - taken_at)) > 1)
             FOR UPDATE OF @prefix@_witness_turns SKIP LOCKED) AS turn
   WHERE t.role = session_user AND t.pooled = me.pooled;
  is_witness := FOUND;
  IF NOT is_witness AND NOT EXISTS (SELECT FROM @home@.@prefix@_witness_turns
                                     WHERE role = session_user AND pooled = me.pooled) THEN
    INSERT INTO @home@.@prefix@_witness_turns
    VALUES (session_user, me.pooled, moment, me.steady_since, moment) ON CONFLICT DO NOTHING;
    is_witness := true;
  END IF;
END $$;

-- Applies the rules to what a witness has seen: the sessions of its role, the last activity under
-- each tag, and whether a connection slot is free. Returns each incarnation that is late, with the
-- time at which a rule will apply to it, or with NULL if it has just been presumed dead.
CREATE OR REPLACE FUNCTION @home@.@prefix@_incarnation_presume(
  tag text, backends integer[], tags text[], activity timestamptz[], no_slot boolean)
RETURNS TABLE (late_tag text, due timestamptz, late_pooled boolean, late_addr inet,
               late_started timestamptz)
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET enable_nestloop = off
SET jit = off AS $$
DECLARE
  moment constant timestamptz := statement_timestamp();
  me record;
  late record;
  locked_out boolean;
  heard timestamptz;
  closed timestamptz;
  closed_due timestamptz;
  rule text;
BEGIN
  -- A witness that was itself held up, or whose server's clock was stepped, knows nothing.
  SELECT * INTO me FROM @home@.@prefix@_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL
     AND presume_after IS NOT NULL AND server_started = pg_postmaster_start_time()
     AND moment BETWEEN renewed_at AND renewed_at + lease / 3;
  IF NOT FOUND THEN
    RETURN;
  END IF;

  FOR late IN
    WITH returned AS MATERIALIZED (
      SELECT away_since, returned_at FROM @home@.@prefix@_incarnations
       WHERE role = session_user AND returned_at BETWEEN moment - interval '1 minute' AND moment)
    SELECT i.*, s.pid IS NOT NULL AS has_session, t.active_at,
           -- After the restart of a starved server, wrappers come back over minutes. One that was
           -- away together with this one, or with the witness, shows that the outage is not over.
           (SELECT max(r.returned_at) FROM returned AS r
             WHERE r.returned_at > i.renewed_at
               AND r.away_since < greatest(i.renewed_at + interval '6 s', me.steady_since))
             AS other_returned_at
      FROM @home@.@prefix@_incarnations AS i
      LEFT JOIN unnest(backends) AS s (pid) ON s.pid = i.backend
      LEFT JOIN unnest(tags, activity) AS t (tag, active_at) ON t.tag = left(i.id, 20)
     WHERE i.role = session_user AND i.ended_at IS NULL AND i.presume_after IS NOT NULL
       -- A direct witness does not notice that a pooler is down, or that its pool is full.
       AND (me.pooled OR NOT i.pooled)
       AND i.renewed_at < moment
       AND (i.renewed_at < moment - interval '3 s' OR i.backend IS NOT NULL AND s.pid IS NULL)
       AND (NOT @is_presumed@ OR t.active_at > i.presumed_at)
  LOOP
    -- Under a connection limit, a live wrapper that has lost its session cannot come back.
    locked_out := no_slot AND NOT late.has_session AND NOT late.pooled;
    -- After a password rotation, the worker's pool keeps working while its wrapper cannot log in.
    heard := greatest(late.heard_at, late.active_at, late.other_returned_at,
                      CASE WHEN locked_out THEN moment END);
    IF heard <= late.renewed_at THEN
      heard := NULL;
    END IF;
    -- If others lost their sessions too, as when a shared NAT gateway restarts, the close says
    -- nothing about this container.
    IF late.other_returned_at IS NOT NULL THEN
      late.backend := NULL;
    END IF;
    closed := CASE WHEN late.backend IS NOT NULL AND NOT late.has_session
                    AND late.active_at IS NULL AND NOT locked_out
                   THEN coalesce(late.closed_at, moment) END;

    -- A restart or a failover closes every session, and so does a break that the witness shared.
    -- A single worker's successor has no earlier renewals, and counts if it connected at once.
    closed_due := CASE WHEN closed IS NOT NULL AND late.server_started = me.server_started
                        AND me.steady_since < greatest(late.renewed_at, me.started_at + interval '5 s')
                       THEN greatest(closed, me.steady_since) + interval '7 s' END;
    due := least(closed_due, greatest(late.renewed_at, heard, me.steady_since) + late.presume_after);
    rule := CASE WHEN closed_due <= moment THEN 'closed' WHEN due <= moment THEN 'silent' END;

    IF rule IS NOT NULL OR late.presumed_at IS NOT NULL
       OR (heard, closed) IS DISTINCT FROM (late.heard_at, late.closed_at) THEN
      UPDATE @home@.@prefix@_incarnations
         SET heard_at = heard, closed_at = closed, backend = late.backend, presumed_by = rule,
             presumed_at = CASE WHEN rule IS NOT NULL THEN moment END,
             presumed_on = me.server_started
       WHERE id = (SELECT id FROM @home@.@prefix@_incarnations
                    WHERE id = late.id AND ended_at IS NULL
                      AND (renewed_at, heard_at, closed_at, presumed_at) IS NOT DISTINCT FROM
                          (late.renewed_at, late.heard_at, late.closed_at, late.presumed_at)
                      FOR UPDATE SKIP LOCKED);
      CONTINUE WHEN NOT FOUND;
    END IF;
    IF rule IS NOT NULL THEN
      due := NULL;
      NOTIFY ql3_incarnation;
    END IF;
    late_tag := left(late.id, 20);
    late_pooled := late.pooled;
    late_addr := late.client_addr;
    late_started := late.started_at;
    RETURN NEXT;
  END LOOP;
END $$;

-- One turn of a witness. Runs with the caller's privileges, which show the sessions of its role.
-- Returns the milliseconds until a rule will next apply, or NULL if no wrapper is late.
CREATE OR REPLACE FUNCTION @home@.@prefix@_incarnation_witness(tag text) RETURNS bigint
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
DECLARE
  callers_role constant text := current_setting('role');
  sessions record;
  tagged record;
  late record;
  held integer[];
  next_due timestamptz;
BEGIN
  -- After ALTER ROLE ... SET role, as with rotating logins, the login's own sessions are hidden.
  PERFORM set_config('role', 'none', true);
  SELECT coalesce(array_agg(pid) FILTER (WHERE usename = session_user), '{}') AS backends,
         (count(*) >= current_setting('max_connections')::integer
                      - current_setting('superuser_reserved_connections')::integer
                      - coalesce(current_setting('reserved_connections', true)::integer, 0)
          OR count(*) FILTER (WHERE usename = session_user)
             >= (SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user)
          OR count(*) FILTER (WHERE datname = current_database())
             >= (SELECT nullif(datconnlimit, -1) FROM pg_database WHERE datname = current_database())
         ) IS TRUE AS no_slot
    INTO sessions
    FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL;
  -- Without track_activities, a session may be active at any time.
  SELECT array_agg(name) AS tags, array_agg(active_at) AS activity,
         array_agg(name) FILTER (WHERE in_transaction) AS in_transaction
    INTO tagged
    FROM (SELECT left(application_name, 20),
                 max(CASE WHEN state LIKE 'idle%' THEN greatest(backend_start, state_change)
                          ELSE statement_timestamp() END),
                 bool_or(state LIKE 'idle in transaction%')
            FROM pg_stat_activity
           WHERE application_name LIKE 'ql3:%' AND usename = session_user
             AND datname = current_database()
           GROUP BY 1) AS t (name, active_at, in_transaction);
  PERFORM set_config('role', callers_role, true);

  FOR late IN
    SELECT * FROM @home@.@prefix@_incarnation_presume(tag, sessions.backends, tagged.tags,
                                                      tagged.activity, sessions.no_slot)
  LOOP
    next_due := least(next_due, late.due);
    CONTINUE WHEN late.due IS NOT NULL OR (late.late_tag = ANY (tagged.in_transaction)) IS NOT TRUE;
    CONTINUE WHEN NOT @home@.@prefix@_incarnation_has_job(late.late_tag);

    -- A lost host's open transaction would keep the job's lock until the server's keepalive fails,
    -- which takes two hours. The sessions are the worker's by the rules of a release.
    PERFORM set_config('role', 'none', true);
    held := ARRAY(
      SELECT pid FROM pg_stat_activity
       WHERE usename = session_user AND datname = current_database()
         AND state LIKE 'idle in transaction%'
         AND (application_name LIKE late.late_tag || ' - %'
              OR application_name = late.late_tag AND NOT late.late_pooled
                 AND client_addr IS NOT DISTINCT FROM late.late_addr
                 AND backend_start >= late.late_started));
    BEGIN
      PERFORM pg_terminate_backend(pid) FROM unnest(held) AS pid;
    EXCEPTION WHEN insufficient_privilege THEN
      NULL;  -- the job waits until the session ends by itself
    END;
    PERFORM set_config('role', callers_role, true);
  END LOOP;
  RETURN ceil(extract(epoch FROM next_due - clock_timestamp()) * 1000);
END $$;

-- A transition calls this first if its verdict rests on a presumption. The row locks order it with
-- a renewal: either the wrapper is back and the job stays, or the wrapper will learn of the requeue.
CREATE OR REPLACE FUNCTION @home@.@prefix@_presumption_holds(
  judged_id text, judged_run text, judged_lost_at timestamptz)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  attempt record;
  presumed text[];
  standing bigint;
BEGIN
  attempt := @home@.@prefix@_stop_attempt(judged_id, judged_run, judged_lost_at);
  IF attempt.holder_state IS DISTINCT FROM 'presumed' THEN
    RETURN false;
  END IF;
  presumed := ARRAY(SELECT id FROM @home@.@prefix@_incarnations
                     WHERE id = ANY (@attempt_holders@) AND released_at IS NULL);
  SELECT count(*) INTO standing
    FROM (SELECT FROM @home@.@prefix@_incarnations
           WHERE id = ANY (presumed) AND ended_at IS NULL
             AND @is_presumed@
           ORDER BY id FOR UPDATE) AS locked;
  PERFORM set_config('@cache@_presumed', presumed::text, true);
  RETURN standing = cardinality(presumed) AND standing > 0;
END $$;

-- The transition calls this once it has changed the job.
CREATE OR REPLACE FUNCTION @home@.@prefix@_presumption_used() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  UPDATE @home@.@prefix@_incarnations SET forfeited = true
   WHERE id = ANY (current_setting('@cache@_presumed')::text[]) AND NOT forfeited;
END $$;

-- The source's column incarnation_silence, for a job whose state is 'lapsed' or 'presumed'.
-- since: the wrapper's last renewal.
-- awaits: what would end the doubt: 'release', 'lease', 'presumption' or 'operator'.
-- after: the seconds of silence that this takes. witness: whether another wrapper can do it.
-- rule: the rule of a presumption.
-- sole: the job cannot be running outside the wrapper's container, and nothing else holds it back.
CREATE OR REPLACE FUNCTION @home@.@prefix@_silence(worker text, state text, sole boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' SET jit = off AS $$
DECLARE
  i record;
  facts jsonb;
BEGIN
  SELECT *, @is_presumed@ AS is_presumed
    INTO i FROM @home@.@prefix@_incarnations WHERE id = worker;
  IF NOT FOUND THEN
    RETURN NULL;
  END IF;
  facts := jsonb_build_object('since', i.renewed_at, 'sole', sole);
  IF state = 'presumed' THEN
    RETURN facts || jsonb_build_object('rule', i.presumed_by,
                                       'after', ceil(extract(epoch FROM i.presume_after))::integer);
  ELSIF i.released_at IS NOT NULL OR i.is_presumed THEN
    -- The job was taken after the end, by a process that has outlived its wrapper.
    RETURN facts || '{"awaits": "operator", "outlived": true, "sole": false}';
  ELSIF i.ended_at IS NOT NULL THEN
    RETURN facts || '{"awaits": "release", "sole": false}';
  ELSIF i.freezes THEN
    RETURN facts || jsonb_build_object(
      'awaits', 'lease', 'after', ceil(extract(epoch FROM i.lease * 1.5))::integer,
      'witness', EXISTS (SELECT FROM @home@.@prefix@_incarnations
                          WHERE role = i.role AND ended_at IS NULL
                            AND renewed_at + lease / 2 > statement_timestamp()));
  ELSIF i.presume_after IS NOT NULL THEN
    RETURN facts || jsonb_build_object(
      'awaits', 'presumption', 'after', ceil(extract(epoch FROM i.presume_after))::integer,
      'witness', EXISTS (SELECT FROM @home@.@prefix@_witness_turns
                          WHERE role = i.role AND (pooled OR NOT i.pooled)
                            AND taken_at > statement_timestamp() - interval '10 s'));
  END IF;
  RETURN facts || '{"awaits": "operator"}';
END $$;
