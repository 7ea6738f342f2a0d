-- Functions whose arguments or results have changed.
DROP FUNCTION IF EXISTS ql3_home.is_known_dead(text, text, timestamptz, xid);
