CREATE OR REPLACE FUNCTION @home@.@prefix@_intact(thorough boolean) RETURNS boolean
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET jit = off AS $$
BEGIN
-- Include: damage
RETURN true;
END $$;

-- IMMUTABLE makes the planner call this before it inlines the next function, where a missing
-- column would raise an error without a remedy. The result is never false.
CREATE OR REPLACE FUNCTION @home@.@prefix@_intact_when_planned() RETURNS boolean
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN @home@.@prefix@_intact(true);
END $$;

-- Running jobs. PostgreSQL does not track what a function's body names, so this blocks no change
-- to the queue's tables. The planner inlines it, which a SET clause would prevent. ql3 reads it
-- with pg_catalog as the search path.
CREATE OR REPLACE FUNCTION @home@.@prefix@_running_jobs(intact boolean)
RETURNS TABLE (
  @source_columns@,
  incarnation text, incarnation_state text, incarnation_status integer@later_columns@)
LANGUAGE sql STABLE AS $$
@running@
$$;

CREATE OR REPLACE VIEW @source@ AS
SELECT * FROM @home@.@prefix@_running_jobs(@home@.@prefix@_intact_when_planned())
 WHERE (SELECT @home@.@prefix@_intact(false));
