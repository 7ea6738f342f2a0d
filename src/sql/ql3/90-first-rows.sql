
-- No comparison of catalogs notices the loss of a statement in this file. test/t/upgrades/install_script tests their effects.

-- The version of the row "ql3" is the generation of the catalog (src/pg/README.md).
INSERT INTO ql3.schema_capabilities VALUES
  ('control-core', 7, '{"cluster_recovery_claim": 1}'),
  ('ql3', 1, '{"at_most_once_dispatch": 1, "protocol": 1, "recovery_claims": 1}');

INSERT INTO ql3.installation VALUES (gen_random_uuid());

-- The lineage is recorded at once, so that a standby also halts if it is promoted before the first dispatch reaches it.
-- The server may have been started from a backup years ago. That must not halt dispatch, so its label is adopted.
CREATE FUNCTION ql3.adopt_backup_label() RETURNS text LANGUAGE c AS 'MODULE_PATHNAME', 'ql3_adopt_backup_label';
INSERT INTO ql3.dispatch_lineage (lineage, system_identifier, timeline, database, installation, seen_at, backup)
  SELECT gen_random_uuid(), system_identifier, timeline, database, installation, statement_timestamp(),
         ql3.adopt_backup_label()
    FROM ql3.ql3_live_lineage();
DROP FUNCTION ql3.adopt_backup_label;

-- The built-in source. Its generation differs between installations, which voids the cursors of an earlier one.
INSERT INTO ql3.recovery_sources (kind, attached, generation, relation_schema, relation_name, relation_owner,
                                  relation_owner_id, max_hold, attached_at, of_extension)
  SELECT 'dispatch', true, (('x' || substr(md5(installation::text), 1, 15))::bit(60)::bigint) | 1, 'ql3',
         'dispatch_candidates', pg_get_userbyid(c.relowner), c.relowner, 3600000000, statement_timestamp(), true
    FROM pg_class AS c, ql3.installation WHERE c.oid = 'ql3.dispatch_candidates'::regclass;

-- Dumps exist that say WITH SCHEMA public and others that say WITH SCHEMA pg_catalog, so the control file cannot name a
-- schema. No object is in that schema, but DROP SCHEMA public CASCADE would drop the extension and all dispatches with
-- it. ALTER EXTENSION SET SCHEMA rejects an extension that is not relocatable, so this makes its two catalog changes.
UPDATE pg_extension SET extnamespace = 'pg_catalog'::regnamespace
 WHERE extname = 'ql3' AND extnamespace <> 'pg_catalog'::regnamespace;
DELETE FROM pg_depend
 WHERE classid = 'pg_extension'::regclass AND refclassid = 'pg_namespace'::regclass
   AND objid = (SELECT oid FROM pg_extension WHERE extname = 'ql3');
