-- The tables that "ql3 watch" adds to a control database. Every start runs the files of this folder,
-- unless the database has a later revision. Watchers of revision 1 replace the functions of
-- mirror_jobs.sql and mirror_holds.sql with their own, so new behavior needs new names.

-- Revision 1
DO $install$ BEGIN
  IF EXISTS (SELECT FROM pg_namespace
              WHERE nspname = 'ql3_watch' AND pg_get_userbyid(nspowner) = current_user) THEN
    RETURN;
  END IF;
  CREATE SCHEMA ql3_watch;
  CREATE SCHEMA ql3_mirror;  -- a view and a transition for each kind

  CREATE TABLE ql3_watch.kinds (kind text PRIMARY KEY, registration uuid, definition text);
  CREATE UNLOGGED TABLE ql3_watch.pulls (
    kind text PRIMARY KEY, pulled_at timestamptz, error text, unmirrored bigint);

  -- The jobs that are not known to be healthy. Those with a verdict are the outbox.
  CREATE UNLOGGED TABLE ql3_watch.jobs (
    kind text, id text, run_id text, status text, created_at timestamptz, lost_at timestamptz,
    source jsonb, hash bigint,
    verdict text, evidence jsonb, decided_at timestamptz, sent boolean,
    error text, failed_at timestamptz,
    PRIMARY KEY (id, kind));
  CREATE INDEX ON ql3_watch.jobs (lost_at, id);
  CREATE INDEX ON ql3_watch.jobs (kind) WHERE verdict IS NOT NULL;

  -- The holds of the queue's database as last seen: the base of a three-way merge.
  CREATE TABLE ql3_watch.holds (
    kind text, id text, token uuid, released boolean DEFAULT false, PRIMARY KEY (kind, id));

  -- An operator command asks for a synchronization, and for its job to be mirrored.
  CREATE UNLOGGED TABLE ql3_watch.requests (
    request uuid, kind text, id text CHECK (octet_length(id) <= 255),
    made_at timestamptz DEFAULT now(), served boolean DEFAULT false, result text);
  ALTER TABLE ql3_watch.requests ENABLE ROW LEVEL SECURITY;
  CREATE POLICY granted_kinds ON ql3_watch.requests USING (ql3.may_see(kind));

  CREATE VIEW ql3_watch.unmirrored_jobs WITH (security_barrier) AS
    SELECT kind, coalesce(unmirrored, 0) AS jobs, pulled_at AS counted_at
      FROM ql3_watch.pulls WHERE ql3.may_see(kind);
  GRANT USAGE ON SCHEMA ql3_watch TO PUBLIC;
  GRANT SELECT ON ql3_watch.unmirrored_jobs, ql3_watch.requests TO PUBLIC;
  GRANT INSERT (request, kind, id) ON ql3_watch.requests TO PUBLIC;
END $install$;

-- Revision 2
DO $upgrade$ BEGIN
  IF to_regclass('ql3_watch.revision') IS NOT NULL THEN
    RETURN;
  END IF;
  CREATE TABLE ql3_watch.revision AS SELECT 2 AS revision;

  -- left_out counts the jobs that are neither healthy nor mirrored. checked_elsewhere is true if
  -- only other watchers check the jobs, and none has published a result.
  ALTER TABLE ql3_watch.pulls ADD left_out bigint, ADD checked_elsewhere boolean;
  -- Describes the jobs that are not mirrored: the oldest, and their number by worker.
  ALTER TABLE ql3_watch.pulls ADD healthy jsonb;
  CREATE OR REPLACE VIEW ql3_watch.unmirrored_jobs WITH (security_barrier) AS
    SELECT kind, coalesce(unmirrored, 0) AS jobs, pulled_at AS counted_at, left_out,
           checked_elsewhere, healthy
      FROM ql3_watch.pulls WHERE ql3.may_see(kind);

  -- How far ql3.audit has been copied to the queue's database. The events up to inherited_event
  -- are older than that copy.
  CREATE TABLE ql3_watch.audit_places (
    registration uuid PRIMARY KEY, sent_event bigint NOT NULL, inherited_event bigint NOT NULL);
  -- The events that only repeat what an operator did on another host.
  CREATE TABLE ql3_watch.echoes (event_id bigint PRIMARY KEY);
END $upgrade$;
