\echo Use "ALTER EXTENSION ql3 UPDATE" to load this file. \quit

-- Of no release: the first version of the next generation, which no earlier library serves. A returned type has one
-- column more, which leaves the function, its grants and the views on it as they are.
SET LOCAL search_path = pg_catalog, pg_temp;

UPDATE ql3.schema_capabilities SET version = 2 WHERE contract = 'ql3';
ALTER TYPE ql3.readiness ADD ATTRIBUTE since text;
COMMENT ON TYPE ql3.readiness IS 'a row of ql3_ready; since: the version that brought the check';
