-- The tables ql3_watch_* follow, unless they also serve a queue that keeps its owner. Then the
-- registrations, pauses and parks move to a new schema, which "ql3 setup" completes.
DO $$
DECLARE
  former constant oid := (SELECT oid FROM pg_roles WHERE rolname = @former_name@);
  heir constant name := @heir_name@;
  kinds constant text[] := @kinds@;
  home record;
  listed text[];
  places oid[];
  publication constant name := (SELECT min(pubname::text) FROM pg_publication WHERE puballtables);
  new_home name;
  object text;
BEGIN
  FOR home IN
    SELECT n.oid, nspname AS name, nspowner FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
     WHERE relname = 'ql3_watch_sources' AND relkind = 'r' AND relowner = former
  LOOP
    EXECUTE format('SELECT ARRAY(SELECT kind FROM %I.ql3_watch_sources)', home.name) INTO listed;
    CONTINUE WHEN NOT listed && kinds;
    IF listed <@ kinds THEN
      places := home.oid || ARRAY(SELECT oid FROM pg_namespace WHERE ('ql3_watch_' || nspname)::name = home.name);
      FOR object IN
        SELECT format('SCHEMA %I', home.name) WHERE starts_with(home.name, 'ql3_watch_') AND home.nspowner = former
        UNION ALL
        SELECT 'TABLE ' || oid::regclass FROM pg_class
         WHERE relnamespace = ANY (places) AND relowner = former AND relkind IN ('r', 'v') AND relname ~ '^ql3_watch_'
        UNION ALL
        SELECT 'FUNCTION ' || oid::regprocedure FROM pg_proc
         WHERE pronamespace = ANY (places) AND proowner = former AND proname ~ '^ql3_watch_'
      LOOP
        EXECUTE format('ALTER %s OWNER TO %I', object, heir);
      END LOOP;
    ELSIF publication IS NOT NULL AND NOT @allow_published@ THEN
      RAISE object_not_in_prerequisite_state USING
        MESSAGE = format('publication %I would include the tables that ql3 creates for role %I', publication, heir),
        DETAIL = 'A subscriber that lacks these tables stops replicating.',
        HINT = 'On each subscriber, first give the job table the same owner, and take the steps that ql3 doctor prints there. '
               'Then repeat the steps here, with --allow-published for each ql3 setup. Last, run on each subscriber: '
               'ALTER SUBSCRIPTION name REFRESH PUBLICATION;';
    ELSE
      new_home := format('ql3_watch_%s_%s', (SELECT min(kind) FROM unnest(listed) AS kind WHERE kind = ANY (kinds)), heir);
      EXECUTE format('CREATE SCHEMA %I AUTHORIZATION %I', new_home, heir);
      FOREACH object IN ARRAY '{ql3_watch_holds, ql3_watch_sources}'::text[] LOOP
        EXECUTE format('CREATE TABLE %1$I.%3$I (LIKE %2$I.%3$I INCLUDING ALL);'
                       'WITH moved AS (DELETE FROM %2$I.%3$I WHERE kind = ANY (%4$L) RETURNING *) '
                       'INSERT INTO %1$I.%3$I TABLE moved;'
                       'ALTER TABLE %1$I.%3$I OWNER TO %5$I', new_home, home.name, object, kinds, heir);
      END LOOP;
    END IF;
  END LOOP;
END $$;
