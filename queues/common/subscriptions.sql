-- A subscription stops at the next change to a table that was dropped here.
-- The caller has put an array of OIDs into the setting dropped_tables.
DO $$
DECLARE
  filled record;
BEGIN
  -- In PostgreSQL 13, only a superuser may read pg_subscription.oid.
  SELECT r.srrelid::regclass AS name, s.subname INTO filled
    FROM pg_subscription_rel AS r JOIN pg_stat_subscription AS s ON s.subid = r.srsubid
   WHERE r.srrelid = ANY (current_setting('ql3_preset.dropped_tables')::oid[])
   ORDER BY s.subname, r.srrelid LIMIT 1;
  IF FOUND THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('cannot drop table %s, because subscription %I fills it', filled.name, filled.subname),
      DETAIL = 'The subscription would stop, for all its tables.',
      HINT = format('Run the same command on the publisher first. Once this server has caught up, run here: '
                    'ALTER SUBSCRIPTION %I REFRESH PUBLICATION; Then repeat the command.', filled.subname);
  END IF;
END $$;
