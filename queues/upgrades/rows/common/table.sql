-- Up to revision 8, an operator's requeue at the limit was stored as a failure.
UPDATE ql3_home.deaths SET failed = false, deaths = 0, shutdowns = 0
 WHERE failed AND ql3_given.installed_revision() <= 8 AND NOT ql3_home.can_fail();

-- With revision 8, a dead worker's jobs may have waited for a turn for longer than the spread lasts. They
-- would all be due at the upgrade, and fail with the bad one. So their offsets count from the upgrade.
UPDATE ql3_home.turns SET began_at = now() WHERE ql3_given.installed_revision() = 8;

-- Revision 11 noted the key's types there.
COMMENT ON COLUMN ql3_home.records.keys IS NULL;
