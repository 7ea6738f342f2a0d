\echo Use "CREATE EXTENSION ql3_ledger CASCADE" to load this file. \quit

-- The build joins the files of src/sql/ql3_ledger, in the order of their names, into this script.
-- Every function locks the run before its attempt. A heartbeat locks only the attempt. Each event of a run is numbered
-- under the run's lock, so the order of the numbers is the order of the commits.
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL quote_all_identifiers = off;

CREATE SCHEMA ql3_ledger;
