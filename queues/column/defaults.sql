-- The column form: there is no trigger, and a worker puts $QL3_WORKER, which is its tag, anywhere in
-- the name that it writes into the job's row. ql3 records nothing when a job is taken.
--
-- Only the adapter's job_rows and sampled_rows read the job table. PL/pgSQL hides their queries from the
-- planner, so that Citus joins their result on the coordinator, which alone has ql3's objects.

CREATE INDEX IF NOT EXISTS ql3_home_incarnations_tag ON ql3_home.incarnations (left(id, 20));

-- The part of a name that may be a tag. All tags have one length, so none is the start of another. A
-- name with two tags may be a list of workers, and has none. The planner inlines this. A regular
-- expression for each job would take most of a survey's time.
CREATE OR REPLACE FUNCTION ql3_home.tag_in(name text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
SELECT CASE WHEN name NOT LIKE '%ql3:%ql3:%' THEN substr(name, nullif(strpos(name, 'ql3:'), 0), 20)
            WHEN replace(name, substring(name FROM 'ql3:[0-9a-f]{16}'), '') !~ 'ql3:[0-9a-f]{16}'
            THEN substring(name FROM 'ql3:[0-9a-f]{16}') END
$$;

-- The same, or NULL if that part has not the form of a tag.
CREATE OR REPLACE FUNCTION ql3_home.valid_tag_in(name text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
SELECT substring(ql3_home.tag_in(name COLLATE "C") FROM '^ql3:[0-9a-f]{16}$')
$$;

-- A tag is no secret, and any role can register one and report its exit. A web process that only
-- enqueues jobs must not have a live job requeued in that way. A rotating login has no privilege
-- until it has set its role.
CREATE OR REPLACE FUNCTION ql3_home.may_take_jobs(login name) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  member constant oid := to_regrole(quote_ident(login));
  its_column constant text := ql3_home.worker_column();
BEGIN
  IF has_column_privilege(member, 'ql3_queue.jobs'::regclass, its_column, 'UPDATE') THEN
    RETURN true;
  END IF;
  RETURN EXISTS (SELECT FROM pg_roles
                  WHERE pg_has_role(member, oid, 'MEMBER')
                    AND has_column_privilege(oid, 'ql3_queue.jobs'::regclass, its_column, 'UPDATE'));
END $$;

-- Each tag, with its row of incarnation_states. Two roles that may take jobs can have registered a
-- tag, and it is then not known which of them runs the worker.
CREATE OR REPLACE FUNCTION ql3_home.tag_holders()
RETURNS TABLE (tag text, incarnation text, incarnation_state text, incarnation_status integer,
               incarnation_ended_at timestamptz, incarnation_host text, incarnation_reports_children boolean)
LANGUAGE sql STABLE AS $$
SELECT left(incarnation, 20), incarnation, incarnation_state, incarnation_status, incarnation_ended_at,
       incarnation_host, incarnation_reports_children
  FROM ql3_home.incarnation_states AS own
 WHERE ql3_home.may_take_jobs(substr(incarnation, 22)::name)
   AND NOT EXISTS (SELECT FROM ql3_home.incarnations AS other
                    WHERE left(other.id, 20) = left(own.incarnation, 20) AND other.id <> own.incarnation
                      AND ql3_home.may_take_jobs(substr(other.id, 22)::name))
$$;

-- A watcher or a check sets this while it reads a batch of jobs. Otherwise it is NULL.
CREATE OR REPLACE FUNCTION ql3_home.wanted_ids() RETURNS text[] LANGUAGE sql STABLE AS $$
SELECT nullif(current_setting('ql3_source.wanted_ids', true), '')::text[]
$$;

-- For upkeep.sql. No backlog of records arises in this form.
CREATE OR REPLACE FUNCTION ql3_home.has_backlog() RETURNS boolean LANGUAGE sql AS $$ SELECT false $$;

CREATE OR REPLACE FUNCTION ql3_home.prune_supervised(repeats boolean) RETURNS boolean
LANGUAGE sql AS $$ SELECT false FROM ql3_home.prune() $$;

-- Only --table replaces the remaining functions.

-- False if the job's start has no time zone.
CREATE OR REPLACE FUNCTION ql3_home.start_is_exact() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

-- Supervisors call this every few seconds.
CREATE OR REPLACE FUNCTION ql3_home.prune() RETURNS void LANGUAGE sql AS $$ SELECT $$;

-- The pruning of a check. Returns whether there is more to do.
CREATE OR REPLACE FUNCTION ql3_home.prune_batch(is_first boolean, is_recent boolean) RETURNS boolean
LANGUAGE sql AS $$ SELECT false $$;

-- Without a supervisor: how soon a wrapper should call the function above, or NULL if there is no need.
CREATE OR REPLACE FUNCTION ql3_home.upkeep_pause() RETURNS interval
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$ SELECT NULL::interval $$;
