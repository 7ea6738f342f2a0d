
CREATE TYPE ql3.overdue_check AS (kind text COLLATE "C", host text COLLATE "C", jobs bigint, due_since timestamptz);
COMMENT ON TYPE ql3.overdue_check IS 'A row of ql3_overdue_checks';

CREATE FUNCTION ql3.ql3_overdue_checks()
  RETURNS SETOF ql3.overdue_check LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 10
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_overdue_checks';
COMMENT ON FUNCTION ql3.ql3_overdue_checks IS
  'Counts the jobs whose next check has been due for five minutes, by kind and preferred supervisor. host is NULL for jobs that name none. '
  'Jobs that were never claimed, paused kinds and dispatches are left out.';
