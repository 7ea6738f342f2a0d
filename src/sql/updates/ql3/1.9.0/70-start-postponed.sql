
CREATE FUNCTION ql3.ql3_start_postponed(kind text, reason text, ids text[] DEFAULT NULL, dry_run boolean DEFAULT false)
  RETURNS json
  LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp AS '$libdir/ql3', 'ql3_start_postponed';
COMMENT ON FUNCTION ql3.ql3_start_postponed IS 'Makes the postponed last attempts of a preset due within two minutes, or a single one at once, and audits it. NULL for ids means all. A call covers at most 1000 jobs, so repeat it until the key moved is 0. The key jobs has the id, start_at and result of each. The key result is done, or unsupported for a source that postpones nothing.';
