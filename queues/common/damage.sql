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
-- Form: trigger
  ELSE
    WITH RECURSIVE tree (member) AS (
      SELECT jobs.oid UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = member)
    SELECT format('trigger ql3_taken on %s is missing or disabled', member::regclass) INTO fault
      FROM tree
     WHERE (SELECT (SELECT pronamespace FROM pg_proc WHERE oid = tgfoid) FROM pg_trigger
             WHERE tgrelid = member AND tgname = 'ql3_taken' AND tgenabled IN ('O', 'A'))
           IS DISTINCT FROM coalesce(home, 0)
       AND (member = jobs.oid OR (SELECT relispartition FROM pg_class WHERE oid = member))
     LIMIT 1;
-- Form: any
  END IF;

-- Form: trigger
  -- Citus takes a table over when it gets a foreign key to a reference table.
  IF thorough AND to_regclass('pg_dist_partition') IS NOT NULL THEN
    IF EXISTS (SELECT FROM pg_dist_partition WHERE logicalrelid = jobs.oid) THEN
      fault := 'Citus now manages the table, which then needs --no-trigger or --worker';
    END IF;
  END IF;
-- Form: any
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
                    AND has_function_privilege(proowner, oid, 'EXECUTE') LIMIT 1),
                (SELECT relowner FROM pg_class
                  WHERE relname = wanted AND relnamespace = home
                    AND has_table_privilege(relowner, oid, 'SELECT')
                    AND has_table_privilege(relowner, oid, 'INSERT')
                    AND has_table_privilege(relowner, oid, 'UPDATE')
                    AND has_table_privilege(relowner, oid, 'DELETE')))
        LIMIT 1),
-- Form: trigger
      (SELECT format('trigger ql3_truncated on %s is missing or disabled', jobs.oid::regclass)
        WHERE NOT EXISTS (SELECT FROM pg_trigger
                           WHERE tgrelid = jobs.oid AND tgname = 'ql3_truncated'
                             AND tgenabled IN ('O', 'A'))),
-- Form: any
      @other_damage@);
  END IF;
  IF fault IS NOT NULL THEN
    -- The extension keeps 255 bytes of a message.
    RAISE object_not_in_prerequisite_state
      USING MESSAGE = left(fault, 130) || '; repair it with: @repair@';
  END IF;
END;
