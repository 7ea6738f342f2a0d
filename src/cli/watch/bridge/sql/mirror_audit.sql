-- Keeps the logs of the two databases in step: the actions of operators, and the requeues.

-- ql3_watch is the role that every login takes in a private server.
CREATE OR REPLACE FUNCTION ql3_watch.shared_event(event jsonb) RETURNS jsonb
LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT event - '{event_id,digest,sound}'::text[] || jsonb_build_object(
    'origin', event -> 'digest',
    'role_set', coalesce(nullif(event ->> 'role_set', 'ql3_watch'), event ->> 'actor'))
$$;

-- A requeue is left out, unless it is inherited: it is logged with its verdict, if that is applied.
CREATE OR REPLACE FUNCTION ql3_watch.unsent_events(job_kind text, queue uuid,
    OUT events jsonb, OUT last_event bigint)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  place ql3_watch.audit_places;
BEGIN
  SELECT * INTO place FROM ql3_watch.audit_places WHERE registration = queue;
  IF NOT FOUND THEN
    INSERT INTO ql3_watch.audit_places
    SELECT queue, 0, coalesce(max(event_id), 0) FROM ql3.audit WHERE kind = job_kind
        ON CONFLICT DO NOTHING;
    SELECT * INTO place FROM ql3_watch.audit_places WHERE registration = queue;
  END IF;
  SELECT jsonb_agg(ql3_watch.shared_event(to_jsonb(a)) ORDER BY event_id) FILTER (
           WHERE (action IN ('pause', 'resume', 'park', 'release')
                  OR action = 'requeue' AND event_id <= place.inherited_event)
             AND NOT EXISTS (SELECT FROM ql3_watch.echoes AS e WHERE e.event_id = a.event_id)),
         max(event_id)
    INTO events, last_event
    FROM (SELECT * FROM ql3.audit WHERE event_id > place.sent_event AND kind = job_kind
           ORDER BY event_id LIMIT 2000) AS a;
END $$;

-- The verdicts of take_verdicts(), with what the logs need.
CREATE OR REPLACE FUNCTION ql3_watch.take_signed_verdicts(job_kind text, ids text[], supervisor text)
RETURNS jsonb LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  verdicts constant jsonb := ql3_watch.take_verdicts(job_kind, ids);
BEGIN
  RETURN jsonb_agg(v || CASE
           WHEN v -> 'evidence' ? 'operator' THEN jsonb_build_object('supervisor', 'operator', 'event', (
             SELECT ql3_watch.shared_event(to_jsonb(a)) FROM (
               SELECT * FROM ql3.audit WHERE kind = job_kind AND id = taken.id AND action = 'requeue'
                  AND before ->> 'run_id' = v ->> 'run_id' ORDER BY event_id DESC LIMIT 1) AS a))
           ELSE jsonb_build_object('supervisor', supervisor) END)
    FROM jsonb_array_elements(verdicts) AS v, LATERAL (SELECT v ->> 'id') AS taken (id);
END $$;

-- Calls merge_holds(), and keeps the events that this causes out of the shared log. Returns the
-- number of holds that are left for the next call.
CREATE OR REPLACE FUNCTION ql3_watch.repeat_holds(job_kind text, shared jsonb) RETURNS bigint
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  began constant timestamptz := clock_timestamp();
  sent constant bigint := (SELECT sent_event FROM ql3_watch.audit_places
                             JOIN ql3_watch.kinds USING (registration) WHERE kind = job_kind);
BEGIN
  PERFORM ql3_watch.merge_holds(job_kind, shared);
  INSERT INTO ql3_watch.echoes
  SELECT event_id FROM ql3.audit
   WHERE event_id > coalesce(sent, 0) AND kind = job_kind AND at >= began AND actor = session_user
     AND reason IN (shared -> coalesce(id, '') ->> 'reason', 'released in the queue''s database')
      ON CONFLICT DO NOTHING;
  RETURN count(*) FROM jsonb_each(shared)
   WHERE (value ->> 'token')::uuid NOT IN (SELECT token FROM ql3_watch.holds WHERE kind = job_kind);
END $$;

-- A claim is concluded here before the queue's database has the verdict. If the mirror gets the job
-- back, no requeue is confirmed. A private server then corrects its history (ql3_cache.retract). With
-- --control the role cannot, so it lists those rows, and the screens leave them out.
CREATE OR REPLACE FUNCTION ql3_watch.note_retraction() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM ql3_watch.retractions AS r
   WHERE judgement_id = ANY (ARRAY(SELECT judgement_id FROM ql3_watch.retractions ORDER BY 1 LIMIT 2))
     AND NOT EXISTS (SELECT FROM ql3.history AS h WHERE h.judgement_id = r.judgement_id OFFSET 0);
  INSERT INTO ql3_watch.retractions
  SELECT judgement_id, judged_at FROM ql3.history
   WHERE (kind, id, run_id) = (OLD.kind COLLATE "C", OLD.id COLLATE "C", OLD.run_id COLLATE "C")
     AND lost_at = OLD.lost_at AND result = 'concluded'
      ON CONFLICT DO NOTHING;
  RETURN NULL;
END $$;

DO $retractions$ BEGIN
  IF to_regclass('ql3_watch.retractions') IS NULL AND to_regnamespace('ql3_cache') IS NULL THEN
    CREATE TABLE ql3_watch.retractions (
      judgement_id bigint, judged_at timestamptz, PRIMARY KEY (judgement_id, judged_at));
    GRANT SELECT ON ql3_watch.retractions TO PUBLIC;
    CREATE TRIGGER ql3_note_retraction AFTER UPDATE OF verdict ON ql3_watch.jobs FOR EACH ROW
      WHEN (OLD.verdict IS NOT NULL AND NEW.verdict IS NULL) EXECUTE FUNCTION ql3_watch.note_retraction();
  END IF;
END $retractions$;
