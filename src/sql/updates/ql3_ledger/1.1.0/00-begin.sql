\echo Use "ALTER EXTENSION ql3_ledger UPDATE" to load this file. \quit

-- The build joins the files of src/sql/ql3_ledger/1.1.0, in the order of their names, into this script.
-- CREATE EXTENSION runs the frozen 1.0.0 script and then this one.
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL quote_all_identifiers = off;
