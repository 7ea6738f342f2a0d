-- Raises an error of class 23 if the type of a column, or a constraint on that column alone, excludes a constant.
DO $$
DECLARE
  jobs constant regclass := '@table@';
  value text := {1};
  target record;
  rule record;
  is_allowed boolean;
BEGIN
  SELECT attnum, attname, attnotnull, attidentity, adbin, typdefault,
         concat(format_type(atttypid, atttypmod), ' COLLATE ' || nullif(attcollation, 0)::regcollation) AS type
    INTO target
    FROM pg_attribute JOIN pg_type AS t ON t.oid = atttypid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
   WHERE attrelid = jobs AND attname = {0};
  IF NOT FOUND THEN
    RETURN;
  ELSIF upper(value) = 'DEFAULT' THEN
    value := coalesce(pg_get_expr(target.adbin, jobs), target.typdefault, 'NULL');
    IF target.attidentity <> '' OR strpos(value, '(') > 0 THEN
      RETURN;  -- A function such as nextval() would write.
    END IF;
  END IF;

  FOR rule IN
    SELECT 'NOT NULL' AS name, CASE WHEN target.attnotnull THEN format('num_nulls(%I) = 0', target.attname) ELSE 'true' END AS condition
    UNION ALL
    SELECT conname::text,
           CASE contype WHEN 'c' THEN pg_get_expr(conbin, conrelid) ELSE (
             SELECT format('j.%I IS NULL OR EXISTS (SELECT FROM %s AS parent WHERE parent.%I OPERATOR(%s.%s) j.%1$I)',
                           target.attname, confrelid::regclass, attname, oprnamespace::regnamespace, oprname)
               FROM pg_attribute, pg_operator AS o
              WHERE (attrelid, attnum, o.oid) = (confrelid, confkey[1], conpfeqop[1])) END
      FROM pg_constraint AS c
     WHERE conrelid = jobs AND conkey = ARRAY[target.attnum] AND to_jsonb(c) ->> 'conenforced' IS DISTINCT FROM 'false'
       -- A foreign key also sees the rows that the owner cannot read.
       AND (contype = 'c' OR contype = 'f' AND conparentid = 0 AND has_table_privilege(confrelid, 'SELECT')
                             AND NOT row_security_active(confrelid))
  LOOP
    EXECUTE format('SELECT %s FROM (SELECT (%s)::%s OFFSET 0) AS j (%I) WHERE num_nulls(%4$I) < 2',
                   rule.condition, value, target.type, target.attname) INTO is_allowed;
    CONTINUE WHEN is_allowed IS NOT FALSE;
    RAISE 'constraint % excludes it', rule.name USING ERRCODE = CASE WHEN EXISTS (
      SELECT FROM pg_trigger
       WHERE tgrelid IN (SELECT jobs UNION SELECT relid FROM pg_partition_tree(jobs))
         AND tgtype & 19 = 19  -- BEFORE UPDATE, FOR EACH ROW
         AND tgenabled IN ('O', 'A') AND NOT starts_with(tgname, 'ql3_')) THEN '{2}' ELSE '23514' END;
  END LOOP;
END $$;
