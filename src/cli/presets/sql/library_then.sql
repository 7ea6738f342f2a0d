-- The statement of --then for a library. A column hides a variable, so the others begin with "ql3_".
CREATE OR REPLACE FUNCTION ql3_home.run_then(ql3_key text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  job record := ql3_home.job_row(ql3_key);
  ql3_path constant text := ql3_home.enter_owner_path();
BEGIN
  @then_statement@
END $$;

-- Plans that statement without running it.
DO $$
#variable_conflict use_column
DECLARE
  job record;
  ql3_line text;
BEGIN
  IF ql3_home.settings() ? 'then' THEN
    job := ql3_home.job_row(NULL);
    PERFORM ql3_home.enter_owner_path();
    @then_trial@
    SET LOCAL search_path = pg_catalog, pg_temp;
  END IF;
EXCEPTION WHEN syntax_error_or_access_rule_violation OR data_exception OR invalid_schema_name THEN
  RAISE invalid_parameter_value USING MESSAGE = '--then: ' || SQLERRM,
    HINT = format('The statement runs as role %I, with the search path pg_catalog, %s.', current_user, ql3_home.owner_path());
END $$;
