-- The objects of every revision of this preset. Other roles may be able to create objects with
-- these names in the queue's schema, so the owner must match too.
CREATE VIEW ql3_inline.objects AS
SELECT o.*, n.nspname AS place,
       -- Only triggers go with their function. A view of the application stops a removal.
       format('DROP %s IF EXISTS %s %s', o.type, o.identity,
              CASE WHEN o.is_trigger THEN 'CASCADE' END) AS drop_statement
  FROM (SELECT CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'v' THEN 'VIEW' ELSE 'INDEX' END,
               oid, oid::regclass::text, relname, relnamespace, relowner, relacl, false
          FROM pg_class
         WHERE relkind IN ('r', 'v', 'i', 'I')
           AND (relname = ANY (ql3_given.all_names()) OR starts_with(relname, ql3_given.index_name() || '_replaced_'))
        UNION ALL
        SELECT 'FUNCTION', oid, oid::regprocedure::text, proname, pronamespace, proowner,
               coalesce(proacl, acldefault('f', proowner)), prorettype = 'trigger'::regtype
          FROM pg_proc
         WHERE pronamespace = ANY (ARRAY(SELECT oid FROM pg_namespace WHERE nspname = ANY (ql3_given.places())))
           AND (proname = ANY (ql3_given.all_names()) OR starts_with(proname, 'ql3_home_incarnation_'))
       ) AS o (type, oid, identity, name, namespace, owner, acl, is_trigger)
  JOIN pg_namespace AS n ON n.oid = o.namespace
 CROSS JOIN LATERAL (
         SELECT ARRAY(SELECT oid FROM pg_roles WHERE rolname = ql3_given.former_owner())
                || (SELECT relowner FROM pg_class
                     WHERE relname = ql3_given.table_name() AND relnamespace = (
                             SELECT oid FROM pg_namespace WHERE nspname = ql3_given.schema()))
       ) AS trusted (owners)
 WHERE n.nspname = ANY (ql3_given.places())
   AND (o.owner = ANY (owners) OR n.nspname = ql3_given.own_schema() AND n.nspowner = ANY (owners))
 -- Each object precedes those that it depends on.
 ORDER BY o.name <> ql3_given.view_name(), o.name <> 'ql3_home_alias_rows',
          array_position('{VIEW, FUNCTION, TABLE, INDEX}', o.type);
