-- Pauses and parks, merged with those in the queue's database.

CREATE OR REPLACE FUNCTION ql3_watch.local_holds(job_kind text) RETURNS TABLE (id text, reason text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY
  SELECT p.id, coalesce(nullif(btrim(p.reason), ''), 'parked') FROM ql3.parked AS p
   WHERE p.kind = job_kind
  UNION ALL
  SELECT '', coalesce(nullif(btrim(latest.reason), ''), 'paused')
    FROM (SELECT a.action, a.reason FROM ql3.audit AS a
           WHERE a.kind = job_kind AND a.action IN ('pause', 'resume')
           ORDER BY a.event_id DESC LIMIT 1) AS latest
   WHERE latest.action = 'pause';
END $$;

-- What changed here since the last merge. A hold is released by its token, so that a delayed
-- statement cannot release a later hold on the same job.
CREATE OR REPLACE FUNCTION ql3_watch.hold_changes(job_kind text, OUT added jsonb, OUT ended uuid[])
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  UPDATE ql3_watch.holds SET released = true
   WHERE kind = job_kind AND id NOT IN (SELECT id FROM ql3_watch.local_holds(job_kind));
  SELECT jsonb_object_agg(id, reason) INTO added FROM ql3_watch.local_holds(job_kind)
   WHERE id NOT IN (SELECT id FROM ql3_watch.holds WHERE kind = job_kind AND NOT released);
  SELECT array_agg(token) INTO ended FROM ql3_watch.holds WHERE kind = job_kind AND released;
END $$;

-- Repeats here what changed in the queue's database. `shared` maps each id to its hold.
CREATE OR REPLACE FUNCTION ql3_watch.merge_holds(job_kind text, shared jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  why constant text := 'released in the queue''s database';
  hold record;
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  -- The limits keep the transaction short. The next call continues.
  FOR hold IN SELECT * FROM ql3_watch.holds WHERE kind = job_kind AND NOT shared ? id LIMIT 200 LOOP
    DELETE FROM ql3_watch.holds WHERE kind = job_kind AND id = hold.id;
    CONTINUE WHEN hold.released;
    IF hold.id = '' THEN
      PERFORM ql3.ql3_resume(job_kind, why);
    ELSE
      PERFORM ql3.ql3_release(kind, id, version, why) FROM ql3.parked
        WHERE kind = job_kind AND id = hold.id;
    END IF;
  END LOOP;

  FOR hold IN
    SELECT key AS id, value ->> 'reason' AS reason, (value ->> 'token')::uuid AS token
      FROM jsonb_each(shared)
     WHERE (value ->> 'token')::uuid
           NOT IN (SELECT token FROM ql3_watch.holds WHERE kind = job_kind)
     LIMIT 200
  LOOP
    IF hold.id = '' THEN
      -- A pause that has replaced another needs its own event, or an old form would end it.
      PERFORM ql3.ql3_resume(job_kind, why) FROM ql3_watch.holds WHERE kind = job_kind AND id = '' AND NOT released;
      PERFORM ql3.ql3_pause(job_kind, hold.reason);
    ELSE
      PERFORM ql3.ql3_import(job_kind, ARRAY[hold.id], '{manual}', '{0}', hold.reason);
      PERFORM ql3.ql3_park(job_kind, hold.id, version, hold.reason)
         FROM ql3.ql3_observe_one(job_kind, hold.id) WHERE state <> 'manual';
      -- Otherwise a park that lost a race would look like a release.
      CONTINUE WHEN NOT EXISTS (SELECT FROM ql3.parked WHERE kind = job_kind AND id = hold.id);
    END IF;
    INSERT INTO ql3_watch.holds VALUES (job_kind, hold.id, hold.token)
        ON CONFLICT (kind, id) DO UPDATE SET token = excluded.token, released = false;
  END LOOP;
END $$;
