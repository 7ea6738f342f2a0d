-- The names of revision 1. Its watchers use them, and the column ctid, until they are restarted.
DROP VIEW IF EXISTS @schema@.ql3_watch_audit;
DROP FUNCTION IF EXISTS @schema@.ql3_watch_guard(), @schema@.ql3_watch_digest(record),
                        @schema@.ql3_watch_log(text, jsonb[], jsonb);
-- Tables that have just moved get their triggers again.
DROP FUNCTION IF EXISTS @schema@.ql3_watch_replicated() CASCADE;
CREATE OR REPLACE VIEW @schema@.ql3_watch_sources AS TABLE @home@.ql3_watch_sources;
CREATE OR REPLACE VIEW @schema@.ql3_watch_holds AS TABLE @home@.ql3_watch_holds;
CREATE OR REPLACE VIEW @schema@.ql3_watch_sightings AS SELECT *, ctid FROM @home@.ql3_watch_sightings;
CREATE OR REPLACE VIEW @schema@.ql3_watch_presence AS SELECT *, ctid FROM @home@.ql3_watch_presence;
CREATE OR REPLACE FUNCTION @schema@.ql3_watch_apply(job_kind text, verdicts jsonb, transition text)
RETURNS TABLE (job_id text, result text, error text)
LANGUAGE sql AS $$ SELECT * FROM @home@.ql3_watch_apply($1, $2, $3) $$;
