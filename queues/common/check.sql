DO $$
DECLARE
  missing text;
BEGIN
  SELECT string_agg(wanted, ', ') INTO missing
    FROM unnest(string_to_array('@columns@', ' ')) AS wanted
   WHERE NOT EXISTS (
           SELECT FROM pg_attribute
            WHERE attrelid = to_regclass('@schema@.' || split_part(wanted, '.', 1))
              AND attname = split_part(wanted, '.', 2));
  IF missing IS NOT NULL THEN
    RAISE 'this is not a release that this preset knows (@releases@)'
      USING DETAIL = format('Missing columns: %s.', missing);
  END IF;
END $$;
