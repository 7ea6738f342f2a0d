
SELECT ql3_update.secure_new_objects();
SELECT ql3_update.register_in_pg_catalog('ql3_ledger');
DROP SCHEMA ql3_update CASCADE;
