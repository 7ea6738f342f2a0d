  -- A role that runs pg_dump with grants on each table must not start to fail after an upgrade.
  FOR statement IN
    SELECT format('GRANT SELECT ON %s TO %s', added.oid::regclass, readers.grantee::regrole)
      FROM (SELECT grantee FROM jsonb_to_recordset(current_setting('ql3_preset.grants')::jsonb)
                                AS kept (name name, privilege text, grantee oid)
             WHERE privilege = 'SELECT' AND grantee <> 0 AND @installed_revision@ < 4
               AND name IN ('@prefix@_incarnations', '@prefix@_deaths', '@records@')
             GROUP BY grantee HAVING count(DISTINCT name) = 3) AS readers,
           pg_class AS added
     WHERE added.relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = @home_name@)
       AND (added.relname IN ('@prefix@_witness_turns', '@prefix@_takers', '@prefix@_takes',
                              '@prefix@_child_exits')
            OR added.oid = pg_get_serial_sequence('@home@.@prefix@_takers', 'last_take')::regclass)
  LOOP
    EXECUTE statement;
  END LOOP;

