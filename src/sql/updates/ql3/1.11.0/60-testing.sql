
CREATE FUNCTION ql3.ql3_test_reset() RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_test_reset';
COMMENT ON FUNCTION ql3.ql3_test_reset IS 'Deletes everything that ql3 has recorded, except sources and profiles. For test databases only.';

CREATE FUNCTION ql3.ql3_test_advance(duration interval) RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_test_advance';
COMMENT ON FUNCTION ql3.ql3_test_advance IS 'Ages claims, delays, history and dispatch attempts, as if that time had passed. For test databases only.';

CREATE FUNCTION ql3.ql3_test_lose_outcome(request_uid text, item text) RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_test_lose_outcome';
COMMENT ON FUNCTION ql3.ql3_test_lose_outcome IS 'Erases the outcome of an action and keeps its permit, as if its caller had died during the action. For test databases only.';
