-- The new owner maintains ql3's aliases in the queue's schema, and requeues the jobs. Give it what it
-- lacks for that. Row security would hide a table's rows despite a grant.
DO $$
DECLARE
  heir constant name := @heir_name@;
  place constant oid := (SELECT oid FROM pg_namespace WHERE nspname = @schema@);
  jobs constant oid := (SELECT oid FROM pg_class WHERE relnamespace = place AND relname = @table@);
  statement text;
BEGIN
  IF NOT (has_schema_privilege(heir, place, 'USAGE') AND has_schema_privilege(heir, place, 'CREATE')) THEN
    EXECUTE format('GRANT USAGE, CREATE ON SCHEMA %s TO %I', place::regnamespace, heir);
  END IF;
  FOR statement IN
    SELECT format(CASE WHEN relrowsecurity THEN 'ALTER TABLE %s OWNER TO %I' ELSE 'GRANT ALL ON %s TO %I' END,
                  oid::regclass, heir)
      FROM pg_class
     WHERE (relnamespace = place AND relkind IN ('r', 'p', 'S') AND relname ~ @library_tables@
            OR oid IN (SELECT relid FROM pg_partition_tree(jobs)))
       AND pg_get_userbyid(relowner) = @former_name@ AND NOT pg_has_role(heir, relowner, 'USAGE')
  LOOP
    EXECUTE statement;
  END LOOP;
END $$;
