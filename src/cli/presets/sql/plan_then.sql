-- Plans the statement of --then or --then-failed without running it. `ql3_error` is NULL if that has worked.
-- A column hides a variable, so the others begin with "ql3_".
CREATE OR REPLACE FUNCTION ql3_home.plan_then(
  ql3_option text, ql3_trusts_session boolean, OUT ql3_error text, OUT ql3_is_checked boolean, OUT ql3_path text)
LANGUAGE plpgsql SET search_path = @search_path@ SET lock_timeout = '100ms' SET jit = off SET row_security = off AS $$
#variable_conflict use_column
BEGIN
  ql3_is_checked := true;
  -- The extension applies the policies of the application's tables. Wrappers and watchers raise an error instead.
  IF EXISTS (SELECT FROM pg_catalog.pg_extension WHERE extname OPERATOR(pg_catalog.=) 'ql3')
     AND NOT EXISTS (SELECT FROM ql3_home.recovery) THEN
    SET LOCAL row_security = on;
  END IF;
  ql3_path := ql3_home.enter_path(ql3_home.private_path(ql3_trusts_session));
  DECLARE
    @then_variables@
    ql3_line pg_catalog.text;
  BEGIN
    IF ql3_option OPERATOR(pg_catalog.=) '--then' THEN
      @then_trial@
    ELSE
      @then_failed_trial@
    END IF;
  END;
EXCEPTION WHEN lock_not_available THEN
  ql3_error := SQLERRM;
  ql3_is_checked := false;
WHEN feature_not_supported THEN
  ql3_error := SQLERRM;
  ql3_is_checked := NOT pg_catalog.pg_is_in_recovery();  -- A standby cannot plan with an unlogged table.
WHEN OTHERS THEN
  ql3_error := SQLERRM;
END $$;

-- Only a new statement is rejected. One that a migration has broken must not prevent an upgrade or a repair.
DO $$
DECLARE
  option text;
  plan record;
BEGIN
  FOREACH option IN ARRAY @new_statements@::text[] LOOP
    plan := ql3_home.plan_then(option, true);
    IF plan.ql3_is_checked AND plan.ql3_error IS NOT NULL THEN
      RAISE invalid_parameter_value USING MESSAGE = format('%s: %s', option, plan.ql3_error),
        HINT = format('The statement runs as role %I, with the search path %s.', current_user, plan.ql3_path);
    END IF;
  END LOOP;
EXCEPTION WHEN syntax_error THEN
  -- The function could not be compiled.
  RAISE invalid_parameter_value USING MESSAGE = format('%s: %s', array_to_string(@new_statements@::text[], ' or '), SQLERRM);
END $$;
