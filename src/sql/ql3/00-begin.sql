\echo Use "CREATE EXTENSION ql3" to load this file. \quit

-- The build joins the files of src/sql/ql3, in the order of their names, into this script.
-- Every name is qualified, so the session's path has no effect. There is no CREATE OR REPLACE, so an object that
-- somebody has planted fails the installation instead of becoming a part of it.
SET LOCAL search_path = pg_catalog, pg_temp;
-- A function's path is stored as this setting prints it.
SET LOCAL quote_all_identifiers = off;

CREATE SCHEMA ql3;
COMMENT ON SCHEMA ql3 IS 'recovery claims and at-most-once dispatch';
