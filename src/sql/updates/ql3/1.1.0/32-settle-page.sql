
-- Dumps grant ql3_settle_page by its exact signature: eight arguments in the first release and nine in the second. Both
-- must exist, and defaults on the longer one would make calls ambiguous. A third overload therefore takes the calls that
-- name next_owners and omit delays or notes. Its owner is varchar, so overload resolution never ends in a tie.
-- All three are the same C function.
DROP FUNCTION IF EXISTS ql3.ql3_settle_page(text, uuid, text[], text[], bigint[], text[], interval[], text[], text[]);

CREATE OR REPLACE FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    dispositions text[], delays interval[] DEFAULT NULL, notes text[] DEFAULT NULL)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle_page';

CREATE FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    dispositions text[], delays interval[], notes text[], next_owners text[])
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle_page';

CREATE FUNCTION ql3.ql3_settle_page(owner varchar, token uuid, kinds text[], ids text[], versions bigint[],
    dispositions text[], delays interval[] DEFAULT NULL, notes text[] DEFAULT NULL, next_owners text[] DEFAULT NULL)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle_page';

COMMENT ON FUNCTION ql3.ql3_settle_page(text, uuid, text[], text[], bigint[], text[], interval[], text[]) IS
  'Compatibility overload of ql3_settle_page.';
COMMENT ON FUNCTION ql3.ql3_settle_page(text, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Compatibility overload of ql3_settle_page.';
COMMENT ON FUNCTION ql3.ql3_settle_page(varchar, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Ends several claims of one batch. Returns settled or fenced for each, in input order. For a retry, next_owners can name '
  'a preferred supervisor: an owner, or its part before the first colon. Other supervisors may claim the job 10 s after '
  'the retry is due, and only then does the retry count as a failure.';
