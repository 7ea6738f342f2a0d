
-- A role that dumps a subscriber needs its profile there too. The publisher's grant must not be a duplicate key then,
-- because that stops the whole subscription.
CREATE FUNCTION ql3.replace_replicated_profile() RETURNS trigger
  LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM ql3.granted_profiles WHERE (role_name, profile) = (NEW.role_name, NEW.profile);
  RETURN NEW;
END $$;
COMMENT ON FUNCTION ql3.replace_replicated_profile() IS 'Trigger: a replicated profile replaces the subscriber''s own.';
CREATE TRIGGER replace_own BEFORE INSERT ON ql3.granted_profiles
  FOR EACH ROW EXECUTE FUNCTION ql3.replace_replicated_profile();
ALTER TABLE ql3.granted_profiles ENABLE REPLICA TRIGGER replace_own;

-- The primary key has a generated column, which no publication sends, so a subscriber could apply no UPDATE or DELETE.
-- A dropped role's row can have the name of a later role, but not its time.
CREATE UNIQUE INDEX granted_profiles_identity ON ql3.granted_profiles (role_name, profile, granted_at);
ALTER TABLE ql3.granted_profiles REPLICA IDENTITY USING INDEX granted_profiles_identity;
