-- The function of revision 1. It also shows that a dump of this schema alone has lost ql3's objects.
DROP VIEW IF EXISTS @schema@.ql3_watch_audit;
DROP FUNCTION IF EXISTS @schema@.ql3_watch_guard(), @schema@.ql3_watch_digest(record),
                        @schema@.ql3_watch_log(text, jsonb[], jsonb);
-- Tables that have just moved get their triggers again.
DROP FUNCTION IF EXISTS @schema@.ql3_watch_replicated() CASCADE;
CREATE OR REPLACE FUNCTION @schema@.ql3_watch_apply(job_kind text, verdicts jsonb, transition text)
RETURNS TABLE (job_id text, result text, error text)
LANGUAGE sql AS $$ SELECT * FROM @home@.ql3_watch_apply($1, $2, $3) $$;
