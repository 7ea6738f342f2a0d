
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
COMMENT ON FUNCTION ql3.replace_own_rows() IS 'Trigger: a replicated row replaces the subscriber''s own.';

CREATE TRIGGER replace_own BEFORE INSERT ON ql3.granted_profiles FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.granted_profiles ENABLE REPLICA TRIGGER replace_own;
CREATE TRIGGER replace_own BEFORE INSERT ON ql3.recovery_kinds FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.recovery_kinds ENABLE REPLICA TRIGGER replace_own;
CREATE TRIGGER replace_own BEFORE INSERT ON ql3.recovery_sources FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.recovery_sources ENABLE REPLICA TRIGGER replace_own;
CREATE TRIGGER replace_own BEFORE INSERT ON ql3.audit_events FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();
ALTER TABLE ql3.audit_events ENABLE REPLICA TRIGGER replace_own;

-- The primary key has a generated column, which no publication sends, so a subscriber could apply no UPDATE or DELETE.
-- A dropped role's row can have the name of a later role, but not its time.
CREATE UNIQUE INDEX granted_profiles_identity ON ql3.granted_profiles (role_name, profile, granted_at);
ALTER TABLE ql3.granted_profiles REPLICA IDENTITY USING INDEX granted_profiles_identity;
