
CREATE FUNCTION ql3_ledger.grant_worker(role regrole)
RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA ql3_ledger TO %s', role);
  EXECUTE format('GRANT EXECUTE ON FUNCTION ql3_ledger.create_run(text), '
    'ql3_ledger.start_attempt(text, uuid, text, interval), '
    'ql3_ledger.pass_start_barrier(uuid, text, text, integer, text, interval), '
    'ql3_ledger.heartbeat(uuid, text, interval), '
    'ql3_ledger.finish_attempt(uuid, text, text, text) TO %s', role);
END $$;
COMMENT ON FUNCTION ql3_ledger.grant_worker IS
  'Grants a role the functions that a worker needs. Only the extension''s owner can call it.';

CREATE FUNCTION ql3_ledger.revoke_worker(role regrole)
RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('REVOKE ALL ON ALL FUNCTIONS IN SCHEMA ql3_ledger FROM %s', role);
  EXECUTE format('REVOKE ALL ON SCHEMA ql3_ledger FROM %s', role);
END $$;
COMMENT ON FUNCTION ql3_ledger.revoke_worker IS
  'Revokes the privileges that grant_worker gave. Only the extension''s owner can call it.';

SELECT ql3.keep_to_owner('ql3_ledger');
