-- Loads what other watchers have found and done into the extension's tables, so that the extension
-- computes job states as it does for supervisors that share a database. Only a private server has
-- these functions. No claim or verdict depends on what they store.
DROP SCHEMA IF EXISTS ql3_cache CASCADE;
CREATE SCHEMA ql3_cache;
GRANT USAGE ON SCHEMA ql3_cache TO ql3_watch;

CREATE UNLOGGED TABLE ql3_cache.results (
  kind text, watcher text, version bigint, results jsonb, PRIMARY KEY (kind, watcher));

-- Times arrive as ages, because the two servers have different clocks. A report has results only if
-- they have changed. Returns the version of the stored results of each watcher.
CREATE FUNCTION ql3_cache.load_reports(job_kind text, reports jsonb) RETURNS jsonb
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  report record;
  is_fresh boolean;
BEGIN
  DELETE FROM ql3_cache.results
   WHERE kind = job_kind AND watcher NOT IN (SELECT jsonb_array_elements(reports) ->> 'watcher');
  FOR report IN
    SELECT * FROM jsonb_to_recordset(reports) AS r (watcher text, seen interval, stopped boolean,
                    checked interval, expired interval, version bigint, results jsonb)
     ORDER BY stopped OR expired > '0' DESC, seen
  LOOP
    is_fresh := NOT report.stopped AND report.expired < '0';
    INSERT INTO ql3.supervisor_presence (kind, owner, probe, started_at, seen_at, stopped)
    VALUES (job_kind, report.watcher, 'ql3 watch', now(), now() - report.seen, report.stopped)
        ON CONFLICT (kind, owner) DO UPDATE SET seen_at = excluded.seen_at, stopped = excluded.stopped;
    IF report.results IS NOT NULL THEN
      INSERT INTO ql3_cache.results VALUES (job_kind, report.watcher, report.version, report.results)
          ON CONFLICT (kind, watcher) DO UPDATE SET version = excluded.version, results = excluded.results;
    END IF;
    -- An expired "alive" must not replace the "dead" of a watcher that still runs.
    PERFORM ql3.ql3_report_workers(report.watcher, job_kind, 1,
              coalesce(array_agg(r ->> 0), '{}'), coalesce(array_agg(r ->> 1), '{}'),
              coalesce(array_agg(r ->> 2), '{}'), coalesce(array_agg((r ->> 3)::timestamptz), '{}'),
              coalesce(array_agg((r ->> 4)::timestamptz), '{}'))
       FROM ql3_cache.results AS stored, jsonb_array_elements(stored.results) AS r
      WHERE (stored.kind, stored.watcher) = (job_kind, report.watcher)
        AND (is_fresh OR NOT EXISTS (
          SELECT FROM ql3.worker_checks AS w
           WHERE w.kind = job_kind AND w.worker = (r ->> 0) COLLATE "C" AND w.owner <> report.watcher));
    UPDATE ql3.supervisor_presence
       SET checked_at = now() - report.checked, checks_expire_at = now() - report.expired
     WHERE (kind, owner) = (job_kind, report.watcher);
  END LOOP;
  RETURN (SELECT coalesce(jsonb_object_agg(watcher, version), '{}') FROM ql3_cache.results
           WHERE kind = job_kind);
END $$;

-- Adds the requeues that this server has not decided itself. They had no claim here, which their
-- version of -1 shows.
CREATE FUNCTION ql3_cache.load_history(job_kind text, entries jsonb) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
  INSERT INTO ql3.judgements (kind, id, version, owner, run_id, lost_at, disposition, verdict,
                              note, evidence, result, failure_count, judged_at)
  SELECT job_kind, e.id, -1, e.supervisor, e.run_id, e.lost_at, 'resolved', e.verdict,
         e.note, e.evidence, 'concluded', 0, e.requeued_at
    FROM jsonb_to_recordset(entries) AS e (entry bigint, id text COLLATE "C", run_id text COLLATE "C",
           lost_at timestamptz, verdict text, evidence jsonb, supervisor text, note text,
           requeued_at timestamptz)
   WHERE NOT EXISTS (SELECT FROM ql3.judgements AS j
                      WHERE (j.id, j.kind, j.run_id, j.lost_at, j.result)
                            = (e.id, job_kind, e.run_id, e.lost_at, 'concluded') OFFSET 0)
   ORDER BY e.entry
$$;
