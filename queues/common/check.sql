-- Include: check-citus
DO $$
DECLARE
  missing constant text := (
-- Include: misfits
  );
BEGIN
  IF missing IS NOT NULL THEN
    RAISE 'this is not a release that this preset knows (@releases@)'
      USING DETAIL = format('Missing columns: %s.', missing);
  END IF;
END $$;
