-- The processes that a command has left behind; see src/cli/run/leftover_rules.hpp.

-- Whether a job's requeue would wait for this worker's exit. Of several holders, the source names only one.
-- A `busy` session can still take a job if it may change the job table, or if it waits for any table or row, since a fetch can
-- begin with a read. It is checked first, because it may commit meanwhile.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_holds(tag text, busy integer[]) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  IF busy <> '{}' AND EXISTS (SELECT FROM pg_locks
                               WHERE pid = ANY (busy) AND locktype IN ('relation', 'tuple', 'transactionid')
                                 AND (NOT granted OR mode NOT IN ('AccessShareLock', 'SIReadLock')
                                                     AND 'ql3_queue.jobs'::regclass IN (relation, pg_partition_root(relation)))) THEN
    RETURN true;
  END IF;
  RETURN ql3_home.incarnation_has_job(tag) OR EXISTS (SELECT FROM ql3_home.jobs_of(ARRAY[tag || '/' || session_user::text], '{}'));
END $$;

-- The command has exited and left processes behind, so the incarnation has a wait_status but no end. Unless the wrapper
-- `stays` with them, it has no worker any more, and never records an exit. No verdict depends on either.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_leftovers(tag text, status integer, stays boolean)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
BEGIN
  UPDATE ql3_home.incarnations SET wait_status = status, has_worker = stays
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL
     AND (wait_status, has_worker) IS DISTINCT FROM (status, stays);
END $$;
