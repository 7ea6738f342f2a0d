
-- DROP EXTENSION ql3_ledger leaves the kinds attached to views that are gone; only those are replaced.
DO $$
DECLARE
  left_over text;
BEGIN
  FOR left_over IN SELECT s.kind FROM ql3.recovery_sources AS s
    WHERE s.attached AND s.relation_schema = 'ql3_ledger'
      AND s.relation_name IN ('lost_attempts', 'lost_runs')
  LOOP
    PERFORM ql3.ql3_detach_source(left_over);
  END LOOP;
END $$;
SELECT ql3.ql3_attach_source('attempt', 'ql3_ledger.lost_attempts',
                             'ql3_ledger.attempt_lost(text,text,timestamptz,text,jsonb)');
SELECT ql3.ql3_attach_source('run', 'ql3_ledger.lost_runs',
                             'ql3_ledger.run_lost(text,text,timestamptz,text,jsonb)');

-- As for ql3 itself: DROP SCHEMA public CASCADE must not drop the extension.
UPDATE pg_extension SET extnamespace = 'pg_catalog'::regnamespace
 WHERE extname = 'ql3_ledger' AND extnamespace <> 'pg_catalog'::regnamespace;
DELETE FROM pg_depend
 WHERE classid = 'pg_extension'::regclass AND refclassid = 'pg_namespace'::regclass
   AND objid = (SELECT oid FROM pg_extension WHERE extname = 'ql3_ledger');
