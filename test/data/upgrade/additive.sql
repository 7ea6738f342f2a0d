
-- Of no release: a later update that obeys the rules. test/releases/release.py puts the shared tools before it.
CREATE FUNCTION ql3.ql3_later() RETURNS text LANGUAGE c AS 'MODULE_PATHNAME', 'ql3_added';
CREATE INDEX dispatches_later_idx ON ql3.dispatches (action);
SELECT ql3_update.secure_new_objects();

SELECT ql3_update.replace_views(VARIADIC ARRAY(
  SELECT format('CREATE OR REPLACE VIEW %s %s AS SELECT *, 1 AS later FROM (%s) AS v', oid::regclass,
                'WITH (' || array_to_string(reloptions, ', ') || ')', rtrim(pg_get_viewdef(oid), ';'))
    FROM pg_class WHERE oid IN ('ql3.dispatch_candidates'::regclass, 'ql3.dispatch_attempts'::regclass)
   ORDER BY relname DESC));

DROP SCHEMA ql3_update CASCADE;
