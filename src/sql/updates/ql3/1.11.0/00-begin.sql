\echo Use "ALTER EXTENSION ql3 UPDATE" to load this file. \quit

-- The build joins the files of src/sql/ql3/1.11.0, in the order of their names, into this script.
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL quote_all_identifiers = off;
