-- Deletes the records of finished attempts. About one fetch in 128 calls this, which costs less
-- than a trigger at the end of every job. A larger table is scanned less often. Nested loops are
-- disabled because they take quadratic time when the statistics show too few running jobs.
CREATE OR REPLACE FUNCTION @schema@.@prefix@_prune() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
SET lock_timeout = '10ms' SET enable_nestloop = off SET jit = off AS $$
BEGIN
  IF random() * pg_relation_size('@schema@.@prefix@_attempts') < 128 * 1024 THEN
    -- EXECUTE plans for today's table sizes. Matching by ctid spares a record renewed meanwhile.
    EXECUTE $prune$
      DELETE FROM @schema@.@prefix@_attempts
       WHERE ctid = ANY (ARRAY(SELECT location FROM @schema@.@prefix@_finished
                                  FOR UPDATE SKIP LOCKED))
    $prune$;
  END IF;
EXCEPTION WHEN serialization_failure OR lock_not_available THEN
  NULL;  -- The fetch must succeed. A later one prunes.
END $$;
