
-- A restore creates the current version and then loads the dump's rows. No update script sees those rows, so the
-- catalog itself has to accept the dumps of every release.

-- Dumps of the first release lack these columns. A source without an owner OID is checked by the owner's name.
ALTER TABLE ql3.recovery_sources ALTER relation_owner_id SET DEFAULT 0;
ALTER TABLE ql3.dispatch_halts ALTER role_set SET DEFAULT '';

-- The first release numbered confirmations, and the second gave them UUIDs.
ALTER TABLE ql3.dispatch_confirmations ALTER confirmation TYPE text,
  ALTER confirmation SET DEFAULT gen_random_uuid()::text;
CREATE SEQUENCE ql3.dispatch_confirmations_confirmation_seq;
COMMENT ON SEQUENCE ql3.dispatch_confirmations_confirmation_seq IS 'Unused. Dumps of the first release set its value.';

-- The first release closed an attempt whose caller reported "unknown". Such an attempt now stays claimed, so that a
-- probe can check its outcome. It never gets another permit.
UPDATE ql3.dispatches SET state = 'claimed', observe_at = least(observe_at, concluded_at), concluded_at = NULL
 WHERE state = 'unknown' AND writer_outcome = 'unknown' AND judged_outcome IS NULL AND override_outcome IS NULL;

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
