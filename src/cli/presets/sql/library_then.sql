-- The statements of --then and --then-failed for a library. A column hides a variable, so the others begin with "ql3_".
CREATE OR REPLACE FUNCTION ql3_home.run_then(ql3_key text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  job record := ql3_home.job_row(ql3_key);
  ql3_path constant text := ql3_home.enter_owner_path();
BEGIN
  @then_statement@
END $$;

CREATE OR REPLACE FUNCTION ql3_home.run_then_failed(ql3_key text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  job record := ql3_home.job_row(ql3_key);
  ql3_path constant text := ql3_home.enter_owner_path();
BEGIN
  @then_failed_statement@
END $$;
