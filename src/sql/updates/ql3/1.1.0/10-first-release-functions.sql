
-- Two releases call themselves 1.0.0. Files 10 to 25 bring the catalog of the first (commit 87f8893) to that of the
-- second (27dd514), which is what ql3--1.0.0.sql creates.
DO $first_release$
DECLARE
  definer regprocedure;
BEGIN
  IF to_regclass('ql3.sweep_places') IS NOT NULL THEN
    RETURN;
  END IF;

  FOR definer IN
    SELECT oid FROM pg_proc WHERE pronamespace = 'ql3'::regnamespace AND prosecdef AND probin = 'MODULE_PATHNAME'
  LOOP
    EXECUTE format('ALTER FUNCTION %s SECURITY INVOKER RESET ALL SET search_path = pg_catalog, pg_temp', definer);
  END LOOP;

  -- Functions whose signature or language changed.
  DROP FUNCTION ql3.ql3_require_fence, ql3.ql3_grant, ql3.ql3_revoke;

  CREATE TYPE ql3.incident AS (run_id text, lost_at timestamptz);

  CREATE FUNCTION ql3.ql3_require_fence(kind text, id text, owner text, token uuid, version bigint)
    RETURNS SETOF ql3.incident LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 1
    SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_require_fence';

  CREATE FUNCTION ql3.ql3_grant(role regrole, profile text, kinds text[] DEFAULT NULL)
    RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_grant';

  CREATE FUNCTION ql3.ql3_revoke(role regrole, profile text, kinds text[] DEFAULT NULL)
    RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_revoke';

  CREATE OR REPLACE FUNCTION ql3.ql3_verify()
    RETURNS SETOF ql3.broken_promise LANGUAGE c STABLE PARALLEL UNSAFE COST 10000 ROWS 10
    SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_verify';

  -- Functions that the first release did not have.
  CREATE FUNCTION ql3.ql3_keep_own_rows()
    RETURNS trigger LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
    AS 'MODULE_PATHNAME', 'ql3_keep_own_rows';

  CREATE FUNCTION ql3.role_called(role_name text)
    RETURNS oid LANGUAGE sql IMMUTABLE PARALLEL SAFE SET search_path = pg_catalog, pg_temp
    AS $$ SELECT coalesce((SELECT r.oid FROM pg_roles AS r WHERE r.rolname = role_name), 0) $$;

  CREATE FUNCTION ql3.may_see(kind text)
    RETURNS boolean LANGUAGE c STABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'ql3_may_see';

  CREATE FUNCTION ql3.ql3_run_as_owner(relation regclass, statements text)
    RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
    AS 'MODULE_PATHNAME', 'ql3_run_as_owner';

  CREATE FUNCTION ql3.ql3_conclude_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
      verdicts text[], evidences jsonb[] DEFAULT NULL)
    RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 16
    SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_conclude_page';

  CREATE FUNCTION ql3.keep_to_owner(schema name)
    RETURNS void LANGUAGE c VOLATILE SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_keep_to_owner';
END $first_release$;
