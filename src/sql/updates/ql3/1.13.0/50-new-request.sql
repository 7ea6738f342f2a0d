
CREATE FUNCTION ql3.ql3_new_request() RETURNS text LANGUAGE c VOLATILE PARALLEL RESTRICTED
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_added';
COMMENT ON FUNCTION ql3.ql3_new_request() IS
  'Returns a new request uid, for a decision that is made from the present state, such as a switchover. One that is '
  'drawn after a promotion passes the halt of that promotion, and no other server accepts it. Store it with its '
  'operation. Never use it for a payment, a schedule, a replayed message or a backfill. Writes nothing.';
COMMENT ON FUNCTION ql3.ql3_dispatch_acknowledge IS
  'Ends the conflicts of an attempt''s item in dispatches_open until another outcome is stored. The item stays closed, '
  'and an undecided attempt stays listed. Returns acknowledged, or stale if the attempt has no conflict.';
