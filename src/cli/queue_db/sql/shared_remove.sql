-- Unregisters a kind. The last one takes the shared objects with it, whichever of them are left.
DO $remove$
DECLARE
  name text;
  deletions text := '';
BEGIN
  FOREACH name IN ARRAY '{holds,sightings,presence,reports,sources}'::text[] LOOP
    name := format('%I.ql3_watch_%s', @home_name@, name);
    CONTINUE WHEN to_regclass(name) IS NULL;
    EXECUTE 'LOCK TABLE ' || name;
    deletions := deletions || format('DELETE FROM %s WHERE kind = %L;', name, @kind@);
  END LOOP;
  -- The last kind's rows are not deleted first, because a subscriber needs them for its own detach.
  IF to_regclass(format('%I.ql3_watch_sources', @home_name@)) IS NOT NULL THEN
    IF EXISTS (SELECT FROM @home@.ql3_watch_sources WHERE kind <> @kind@) THEN
      EXECUTE deletions;
      RETURN;
    END IF;
  END IF;

  @reject_subscribed@
  -- The aliases are found by what they refer to, because their schema may have been renamed.
  FOR name IN
    SELECT DISTINCT 'VIEW ' || v.oid::regclass
      FROM pg_class AS t JOIN pg_namespace AS n ON n.oid = t.relnamespace
      JOIN pg_depend AS d ON (d.refclassid, d.refobjid, d.classid) = (t.tableoid, t.oid, 'pg_rewrite'::regclass::oid)
      JOIN pg_rewrite AS r ON r.oid = d.objid JOIN pg_class AS v ON v.oid = r.ev_class
     WHERE n.nspname = @home_name@ AND t.relname ~ '^ql3_watch_' AND v.relname = t.relname AND v.relkind = 'v'
    UNION ALL
    SELECT 'FUNCTION ' || oid::regprocedure FROM pg_proc
     WHERE proname = 'ql3_watch_apply' AND pg_get_userbyid(proowner) = current_user
       AND starts_with(prosrc, $source$ SELECT * FROM @home@.ql3_watch_apply($source$)
  LOOP
    EXECUTE 'DROP ' || name;
  END LOOP;
  DROP VIEW IF EXISTS @home@.ql3_watch_audit;
  DROP TABLE IF EXISTS @home@.ql3_watch_holds, @home@.ql3_watch_sightings, @home@.ql3_watch_presence,
    @home@.ql3_watch_reports, @home@.ql3_watch_history, @home@.ql3_watch_events, @home@.ql3_watch_sources;
  DROP FUNCTION IF EXISTS @home@.ql3_watch_apply(text, jsonb, text), @home@.ql3_watch_guard(),
    @home@.ql3_watch_digest(record), @home@.ql3_watch_log(text, jsonb[], jsonb),
    @home@.ql3_watch_replicated();
  IF starts_with(@home_name@, 'ql3_watch_') THEN
    BEGIN
      DROP SCHEMA @home@;
    EXCEPTION WHEN dependent_objects_still_exist THEN
      RAISE WARNING 'schema % was kept, because it contains other objects', @home_name@;
    END;
  END IF;
END $remove$;
