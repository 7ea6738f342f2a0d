-- Raises an error if a change to the database keeps the preset from protecting jobs. Reads only
-- the system catalogs, and needs no privilege. Without "thorough", it checks only the trigger.
DECLARE
  home constant oid := (SELECT oid FROM pg_namespace WHERE nspname = @home_name@);
  jobs record;
  fault text;
BEGIN
  SELECT oid, relowner AS owner INTO jobs
    FROM pg_class
   WHERE relname = '@table_name@' AND relkind IN ('r', 'p')
     AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = @schema_name@);
  IF NOT FOUND THEN
    fault := format('table %I.%I does not exist', @schema_name@, '@table_name@');
  END IF;
@check_trigger@
  IF fault IS NULL AND thorough THEN
    fault := coalesce(
      'the queue has no column ' || (
-- Include: misfits
      ),
      (SELECT format('%I.%I is missing, or is not available to role %s', @home_name@, wanted,
                     jobs.owner::regrole)
         FROM unnest(@home_names@) AS wanted
        WHERE jobs.owner IS DISTINCT FROM coalesce(
                (SELECT proowner FROM pg_proc
                  WHERE proname = wanted AND pronamespace = home AND proowner = jobs.owner
                    -- NULL if an attach has replaced the function since our snapshot was taken.
                    AND has_function_privilege(proowner, oid, 'EXECUTE') IS NOT FALSE LIMIT 1),
                (SELECT relowner FROM pg_class
                  WHERE relname = wanted AND relnamespace = home
                    AND has_table_privilege(relowner, oid, 'SELECT')
                    AND has_table_privilege(relowner, oid, 'UPDATE')
                    AND (relkind = 'S' OR has_table_privilege(relowner, oid, 'INSERT')
                                          AND has_table_privilege(relowner, oid, 'DELETE'))))
        LIMIT 1),
      @trigger_damage@,
      @other_damage@);
  END IF;
  IF fault IS NOT NULL THEN
    -- The extension keeps 255 bytes of a message.
    RAISE object_not_in_prerequisite_state
      USING MESSAGE = left(fault, 130) || '; repair it with: @repair@';
  END IF;
END;
