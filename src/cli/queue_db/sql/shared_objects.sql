-- What all "ql3 watch" processes share. This script installs, upgrades and repairs it.
CREATE TABLE IF NOT EXISTS @home@.ql3_watch_sources (
  kind         text PRIMARY KEY,
  relation     text NOT NULL,
  transition   text NOT NULL,
  is_preset    boolean NOT NULL,
  registration uuid NOT NULL DEFAULT gen_random_uuid()
);

-- Parked jobs. An empty id pauses the whole kind.
CREATE TABLE IF NOT EXISTS @home@.ql3_watch_holds (
  kind   text REFERENCES @home@.ql3_watch_sources ON DELETE CASCADE,
  id     text CHECK (octet_length(id) <= 255),
  reason text NOT NULL CHECK (btrim(reason) <> ''),
  token  uuid NOT NULL DEFAULT gen_random_uuid(),
  PRIMARY KEY (kind, id)
);

CREATE TABLE IF NOT EXISTS @home@.ql3_watch_sightings (
  kind    text REFERENCES @home@.ql3_watch_sources ON DELETE CASCADE,
  name    text,
  place   text,
  facts   text NOT NULL,
  seen_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  used_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (kind, name, place)
);
CREATE INDEX IF NOT EXISTS ql3_watch_sightings_used ON @home@.ql3_watch_sightings (used_at);

CREATE TABLE IF NOT EXISTS @home@.ql3_watch_presence (
  kind    text REFERENCES @home@.ql3_watch_sources ON DELETE CASCADE,
  owner   text,
  place   text NOT NULL,
  seen_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (kind, owner)
);

-- Each watcher's latest result for every worker. Watchers write it again within seconds.
CREATE UNLOGGED TABLE IF NOT EXISTS @home@.ql3_watch_reports (
  kind       text,
  watcher    text,
  seen_at    timestamptz NOT NULL,
  stopped    boolean NOT NULL,
  checked_at timestamptz,
  expires_at timestamptz,
  version    bigint NOT NULL,
  results    jsonb,  -- an array of workers, or an object with the jobs of a custom probe
  PRIMARY KEY (kind, watcher)
);

-- The requeues of the last 30 days. Since revision 4, the evidence has the key "fate": requeued or
-- failed. A new column would stop a logical subscriber.
CREATE TABLE IF NOT EXISTS @home@.ql3_watch_history (
  entry       bigint PRIMARY KEY,
  kind        text NOT NULL,
  id          text NOT NULL,
  run_id      text,
  lost_at     timestamptz,
  verdict     text,
  evidence    jsonb,
  supervisor  text,
  note        text,  -- an operator's login and reason
  requeued_at timestamptz NOT NULL
);
CREATE INDEX IF NOT EXISTS ql3_watch_history_id ON @home@.ql3_watch_history (id);

-- The actions of operators, each chained to the one before by its digest. They are never pruned.
CREATE TABLE IF NOT EXISTS @home@.ql3_watch_events (
  event_id        bigint PRIMARY KEY,
  at              timestamptz NOT NULL,
  actor           text NOT NULL,
  role_set        text NOT NULL,
  action          text NOT NULL,
  kind            text,
  id              text,
  reason          text,
  before          jsonb,
  after           jsonb,
  previous_digest bytea NOT NULL,
  digest          bytea NOT NULL,
  origin          text NOT NULL UNIQUE  -- its digest in the control database
);

CREATE OR REPLACE FUNCTION @home@.ql3_watch_digest(e record) RETURNS bytea
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN sha256(e.previous_digest || convert_to(jsonb_build_array(
    e.event_id, to_char(e.at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US'), e.actor, e.role_set,
    e.action, e.kind, e.id, e.reason, e.before, e.after)::text, 'UTF8'));
END $$;

-- It has the columns of ql3.audit.
CREATE OR REPLACE VIEW @home@.ql3_watch_audit AS
SELECT e.event_id, e.at, e.actor, e.role_set, e.action, e.kind, e.id, e.reason, e.before, e.after,
       encode(e.digest, 'hex') AS digest,
       e.previous_digest = coalesce(p.digest, '') AND (e.event_id = 1 OR p.digest IS NOT NULL)
         AND e.digest = @home@.ql3_watch_digest(e) AS sound
  FROM @home@.ql3_watch_events AS e
  LEFT JOIN @home@.ql3_watch_events AS p ON p.event_id = e.event_id - 1;

-- Appends to both logs. An event that is sent again after a lost reply is stored once.
-- A plan from the time when the logs were empty would read them whole in every call.
CREATE OR REPLACE FUNCTION @home@.ql3_watch_log(job_kind text, requeues jsonb[], events jsonb)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '2s'
SET enable_seqscan = off AS $$
DECLARE
  event @home@.ql3_watch_events;
BEGIN
  -- With this lock, entries commit in the order of their numbers, and readers can resume by number.
  PERFORM FROM @home@.ql3_watch_sources ORDER BY kind FOR NO KEY UPDATE;
  INSERT INTO @home@.ql3_watch_history
  SELECT (SELECT coalesce(max(entry), 0) FROM @home@.ql3_watch_history) + nth, job_kind,
         r ->> 'id', r ->> 'run_id', (r ->> 'lost_at')::timestamptz, r ->> 'verdict',
         r -> 'evidence', r ->> 'supervisor',
         (r #>> '{event,actor}') || ': ' || (r #>> '{event,reason}'), clock_timestamp()
    FROM unnest(requeues) WITH ORDINALITY AS applied (r, nth);
  DELETE FROM @home@.ql3_watch_history
   WHERE requeued_at < now() - interval '30 days' AND entry = ANY (ARRAY(
     SELECT entry FROM @home@.ql3_watch_history ORDER BY entry LIMIT 2 * cardinality(requeues)));

  FOR event IN SELECT * FROM jsonb_populate_recordset(NULL::@home@.ql3_watch_events, events) LOOP
    SELECT event_id + 1, digest INTO event.event_id, event.previous_digest
      FROM @home@.ql3_watch_events ORDER BY event_id DESC LIMIT 1;
    IF NOT FOUND THEN
      event.event_id := 1;
      event.previous_digest := '';
    END IF;
    event.digest := @home@.ql3_watch_digest(event);
    INSERT INTO @home@.ql3_watch_events SELECT (event).* ON CONFLICT (origin) DO NOTHING;
  END LOOP;
END $$;

-- Calls the transition for each verdict, and logs the requeues in the same transaction. An error
-- affects only its own job, and the jobs that are not reached in time get no result.
CREATE OR REPLACE FUNCTION @home@.ql3_watch_apply(job_kind text, verdicts jsonb, transition text)
RETURNS TABLE (job_id text, result text, error text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
-- Revision: @revision@
DECLARE
  job record;
  changed boolean;
  fate text;
  reports_failures boolean;  -- a custom transition may fail a job without saying so
  requeues jsonb[] := '{}';
BEGIN
  -- A new hold waits for this lock, so no verdict is applied after the hold has committed.
  LOCK TABLE @home@.ql3_watch_holds IN ROW SHARE MODE;
  SELECT is_preset INTO reports_failures FROM @home@.ql3_watch_sources WHERE kind = job_kind;
  IF NOT FOUND THEN
    RAISE 'kind % was detached', job_kind;
  END IF;
  SET CONSTRAINTS ALL IMMEDIATE;
  -- A transition may read ahead for these jobs.
  IF jsonb_array_length(verdicts) > 16 THEN
    PERFORM set_config('ql3_transition.batch', array_agg(verdict ->> 'id')::text, true)
       FROM jsonb_array_elements(verdicts) AS verdict;
  END IF;
  FOR job IN
    SELECT v.*, whole, EXISTS (SELECT FROM @home@.ql3_watch_holds AS h
                                WHERE h.kind = job_kind AND h.id IN ('', v.id)) AS held
      FROM jsonb_array_elements(verdicts) AS whole, jsonb_to_record(whole)
           AS v (id text, run_id text, lost_at timestamptz, verdict text, evidence jsonb)
  LOOP
    job_id := job.id;
    result := 'held';
    error := NULL;
    IF NOT job.held THEN
      BEGIN
        EXECUTE format('SELECT %s($1, $2, $3, $4, $5)', transition)
           INTO changed USING job.id, job.run_id, job.lost_at, job.verdict, job.evidence;
        result := CASE WHEN changed THEN 'applied' ELSE 'stale' END;
        IF current_setting('ql3_transition.outcome', true) = 'discarded' THEN
          PERFORM set_config('ql3_transition.outcome', '', true);
          error := CASE WHEN changed THEN 'discarded' END;
          job.whole := jsonb_set(job.whole, '{event,after,state}', '"discarded"', false);
        END IF;
      EXCEPTION WHEN OTHERS OR query_canceled OR assert_failure THEN
        result := 'failed';
        error := format('%s (SQLSTATE %s)', left(SQLERRM, 500), SQLSTATE);
      END;
    END IF;
    IF result = 'applied' THEN
      fate := CASE WHEN error = 'discarded' THEN 'failed' WHEN reports_failures THEN 'requeued' END;
      IF fate IS NOT NULL THEN
        job.whole := job.whole || jsonb_build_object(
          'evidence', coalesce(job.evidence, '{}') || jsonb_build_object('fate', fate));
      END IF;
      requeues := array_append(requeues, job.whole);
    END IF;
    RETURN NEXT;
    EXIT WHEN clock_timestamp() > statement_timestamp() + interval '2 s';
  END LOOP;
  IF cardinality(requeues) > 0 THEN
    PERFORM @home@.ql3_watch_log(job_kind, requeues, (
      SELECT jsonb_agg(r -> 'event') FROM unnest(requeues) AS r WHERE r -> 'event' <> 'null'));
  END IF;
END $$;

-- These names are run as SQL. A later "GRANT ... ON ALL TABLES" must not let others change them.
CREATE OR REPLACE FUNCTION @home@.ql3_watch_guard() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NOT pg_has_role((SELECT relowner FROM pg_class WHERE oid = TG_RELID), 'USAGE') THEN
    RAISE 'only the owner of table % may change it', TG_RELID::regclass;
  END IF;
  RETURN NULL;
END $$;
DROP TRIGGER IF EXISTS ql3_guard ON @home@.ql3_watch_sources;
CREATE TRIGGER ql3_guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON @home@.ql3_watch_sources
  FOR EACH STATEMENT EXECUTE FUNCTION @home@.ql3_watch_guard();
