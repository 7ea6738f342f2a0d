-- Drops the objects of every revision, wherever migrations have left them.
DO $$
DECLARE
  object record;
BEGIN
  FOR object IN
-- Include: objects
  LOOP
    EXECUTE object.drop_statement;
  END LOOP;
END $$;
