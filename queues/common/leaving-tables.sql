-- Lists the tables that relocate.sql would move, and those that close.sql would drop. A subscriber must get a
-- new table before the publisher, and lose an old one after it. So to do both counts as a move.
DO $$
BEGIN
  PERFORM set_config('ql3_preset.moved_tables', coalesce(array_agg(oid) FILTER (WHERE ql3_given.adds_tables()), '{}')::text, true),
          set_config('ql3_preset.dropped_tables', coalesce(array_agg(oid) FILTER (WHERE NOT ql3_given.adds_tables()), '{}')::text, true)
     FROM ql3_inline.objects AS own
    WHERE type = 'TABLE' AND (place <> ql3_given.home() OR name = ANY (ql3_given.retired_names()));
END $$;
