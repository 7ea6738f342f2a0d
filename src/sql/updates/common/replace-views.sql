
-- A plain CREATE OR REPLACE VIEW would wait behind a long reader, and every call of ql3 would wait behind it in turn.
-- So each try gives way after 100 ms, and releases the views that it has replaced so far.
CREATE FUNCTION ql3_update.replace_views(VARIADIC statements text[]) RETURNS void LANGUAGE plpgsql
  SET lock_timeout = '100ms' AS $$
DECLARE
  statement text;
BEGIN
  FOR try IN 1..100 LOOP
    BEGIN
      FOREACH statement IN ARRAY statements LOOP
        EXECUTE statement;
      END LOOP;
      RETURN;
    EXCEPTION WHEN lock_not_available THEN
      PERFORM pg_sleep(0.3);
    END;
  END LOOP;
  RAISE lock_not_available USING
    MESSAGE = 'a transaction has been reading a view of ql3 for 40 seconds, so the update was not made',
    HINT = 'Repeat the update when that transaction has ended.';
END $$;
