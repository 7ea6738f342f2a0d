
-- What pg_dump includes.
SELECT pg_extension_config_dump('ql3.recovery_sources', 'WHERE NOT of_extension');
SELECT pg_extension_config_dump('ql3.recovery_kinds', '');
SELECT pg_extension_config_dump('ql3.run_recovery_controls', '');
SELECT pg_extension_config_dump('ql3.recovery_pages', '');
SELECT pg_extension_config_dump('ql3.judgements', '');
SELECT pg_extension_config_dump('ql3.judgements_judgement_id_seq', '');
SELECT pg_extension_config_dump('ql3.audit_events', '');
SELECT pg_extension_config_dump('ql3.dispatches', '');
SELECT pg_extension_config_dump('ql3.dispatch_tombstones', '');
SELECT pg_extension_config_dump('ql3.dispatch_lineage', '');
SELECT pg_extension_config_dump('ql3.dispatch_confirmations', '');
SELECT pg_extension_config_dump('ql3.dispatch_halts', '');
-- A role that was renamed or dropped is left out, because its old name may be somebody else's where this is restored.
SELECT pg_extension_config_dump('ql3.granted_profiles', 'WHERE role_name = pg_catalog.pg_get_userbyid(role)');
SELECT pg_extension_config_dump('ql3.worker_sightings', '');

-- A restore creates the current version, and then loads the dump's rows. No update script sees those rows, so the
-- catalog itself has to accept the dumps of every release.

-- The first release closed an attempt whose caller reported "unknown". Such an attempt stays claimed here, so that a probe
-- can check its outcome. It never gets another permit.
CREATE FUNCTION ql3.convert_restored_attempt() RETURNS trigger LANGUAGE plpgsql
  SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  NEW.state := 'claimed';
  NEW.observe_at := least(NEW.observe_at, NEW.concluded_at);
  NEW.concluded_at := NULL;
  RETURN NEW;
END $$;
COMMENT ON FUNCTION ql3.convert_restored_attempt IS
  'Trigger: converts an attempt with an unknown outcome from a dump of the first release.';

-- The library never writes such a row, and its direct writes skip this trigger by name (src/pg/table/write.cpp).
CREATE TRIGGER ql3_convert_restored BEFORE INSERT ON ql3.dispatches FOR EACH ROW
  WHEN (NEW.state = 'unknown' AND NEW.writer_outcome = 'unknown' AND NEW.judged_outcome IS NULL
        AND NEW.override_outcome IS NULL)
  EXECUTE FUNCTION ql3.convert_restored_attempt();

-- An old dump has no GRANT for objects that were added to a profile later.
CREATE FUNCTION ql3.grant_restored_profile() RETURNS trigger LANGUAGE plpgsql
  SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  needed record;
BEGIN
  FOR needed IN SELECT * FROM ql3.profile_rights() AS p WHERE p.profile = NEW.profile LOOP
    EXECUTE format('GRANT %s ON %s TO %I', needed.privilege, needed.object, NEW.role_name);
  END LOOP;
  RETURN NULL;
END $$;
COMMENT ON FUNCTION ql3.grant_restored_profile IS 'Trigger: grants the current privileges of a restored profile.';

CREATE TRIGGER grant_privileges AFTER INSERT ON ql3.granted_profiles FOR EACH ROW WHEN (NEW.role <> 0)
  EXECUTE FUNCTION ql3.grant_restored_profile();

-- The rows that this script writes are each server's own, so logical replication must not bring another server's.
CREATE FUNCTION ql3.ql3_keep_own_rows()
  RETURNS trigger LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_keep_own_rows';
COMMENT ON FUNCTION ql3.ql3_keep_own_rows IS
  'Trigger: ignores replicated changes to rows that are specific to one server.';

CREATE TRIGGER own_rows BEFORE INSERT OR UPDATE OR DELETE ON ql3.schema_capabilities FOR EACH ROW
  WHEN (current_setting('session_replication_role') = 'replica') EXECUTE FUNCTION ql3.ql3_keep_own_rows();
ALTER TABLE ql3.schema_capabilities ENABLE ALWAYS TRIGGER own_rows;
CREATE TRIGGER own_rows BEFORE INSERT OR UPDATE OR DELETE ON ql3.installation FOR EACH ROW
  WHEN (current_setting('session_replication_role') = 'replica') EXECUTE FUNCTION ql3.ql3_keep_own_rows();
ALTER TABLE ql3.installation ENABLE ALWAYS TRIGGER own_rows;
CREATE TRIGGER own_rows BEFORE INSERT OR UPDATE ON ql3.recovery_sources FOR EACH ROW
  WHEN (NEW.of_extension AND current_setting('session_replication_role') = 'replica')
  EXECUTE FUNCTION ql3.ql3_keep_own_rows();
ALTER TABLE ql3.recovery_sources ENABLE ALWAYS TRIGGER own_rows;

-- A team runs its migrations and grants on a logical subscriber too. The publisher's rows must not be duplicate keys
-- then, because that stops the whole subscription.
CREATE FUNCTION ql3.replace_own_rows() RETURNS trigger
  LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  -- Only a subscription's worker has no query. A client can set session_replication_role too.
  IF current_query() IS NOT NULL THEN
    RETURN NEW;
  END IF;
  CASE TG_TABLE_NAME
    WHEN 'granted_profiles' THEN
      DELETE FROM ql3.granted_profiles WHERE (role_name, profile) = (NEW.role_name, NEW.profile);
    WHEN 'recovery_kinds' THEN
      DELETE FROM ql3.recovery_kinds WHERE kind = NEW.kind;
    WHEN 'recovery_sources' THEN
      DELETE FROM ql3.recovery_sources WHERE kind = NEW.kind;
    WHEN 'audit_events' THEN
      -- Each later event has the digest of the one that is replaced.
      DELETE FROM ql3.audit_events
       WHERE event_id >= NEW.event_id AND EXISTS (SELECT FROM ql3.audit_events WHERE event_id = NEW.event_id);
  END CASE;
  RETURN NEW;
END $$;
COMMENT ON FUNCTION ql3.replace_own_rows IS 'Trigger: a replicated row replaces the subscriber''s own.';

CREATE TRIGGER replace_own BEFORE INSERT ON ql3.granted_profiles FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.granted_profiles ENABLE REPLICA TRIGGER replace_own;
CREATE TRIGGER replace_own BEFORE INSERT ON ql3.recovery_kinds FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.recovery_kinds ENABLE REPLICA TRIGGER replace_own;
CREATE TRIGGER replace_own BEFORE INSERT ON ql3.recovery_sources FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.recovery_sources ENABLE REPLICA TRIGGER replace_own;
CREATE TRIGGER replace_own BEFORE INSERT ON ql3.audit_events FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.audit_events ENABLE REPLICA TRIGGER replace_own;
