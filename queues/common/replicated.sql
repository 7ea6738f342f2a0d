-- The tables that this database sends or receives by logical replication.
CREATE VIEW ql3_inline.replicated AS
SELECT srrelid FROM pg_subscription_rel
 UNION ALL
SELECT c.oid
  FROM pg_publication_tables AS p
  JOIN pg_namespace AS n ON n.nspname = p.schemaname
  JOIN pg_class AS c ON (c.relnamespace, c.relname) = (n.oid, p.tablename);
