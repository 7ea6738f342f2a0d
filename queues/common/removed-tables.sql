-- Lists the tables that remove.sql would drop.
DO $$
BEGIN
  PERFORM set_config('ql3_preset.dropped_tables', ARRAY(
    SELECT oid FROM ql3_inline.objects AS own WHERE type = 'TABLE')::text, true);
END $$;
