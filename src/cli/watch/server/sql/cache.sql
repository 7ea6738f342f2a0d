-- Loads what other watchers have found and done into the extension's tables, so that the extension
-- computes job states as it does for supervisors that share a database. Only a private server has
-- these functions. No claim or verdict depends on what they store.
DROP SCHEMA IF EXISTS ql3_cache CASCADE;
CREATE SCHEMA ql3_cache;
GRANT USAGE ON SCHEMA ql3_cache TO ql3_watch;

CREATE UNLOGGED TABLE ql3_cache.results (
  kind text, watcher text, version bigint, results jsonb, PRIMARY KEY (kind, watcher));

CREATE TYPE ql3_cache.job_check AS (id text COLLATE "C", run_id text COLLATE "C", status text,
  lost_at timestamptz, note text, checked timestamptz, due timestamptz, is_alive boolean);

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
       FROM ql3_cache.results AS stored,
            jsonb_array_elements(CASE jsonb_typeof(results) WHEN 'array' THEN results END) AS r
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

-- A claim is concluded here before the queue's database has the verdict. If the mirror gets the job
-- back, that database has declined it, failed, or not answered, and the history must not show a
-- requeue. One that did happen without an answer is loaded like another watcher's.
CREATE FUNCTION ql3_cache.retract() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
  UPDATE ql3.judgements SET result = 'stale'
   WHERE (kind, id) = (OLD.kind COLLATE "C", OLD.id COLLATE "C") AND result = 'concluded' AND version >= 0
     AND (run_id, lost_at) = (OLD.run_id COLLATE "C", OLD.lost_at);
  -- An operator's requeue would take the job for one that has just been requeued.
  UPDATE ql3.run_recovery_controls SET ended_result = 'stale'
   WHERE ctid = (SELECT ctid FROM ql3.run_recovery_controls
                  WHERE (kind, id) = (OLD.kind COLLATE "C", OLD.id COLLATE "C") AND ended_result = 'concluded'
                    FOR NO KEY UPDATE SKIP LOCKED);
  RETURN NULL;
END $$;

-- Shows the results of other watchers' custom probes. Call it after load_reports(). This watcher
-- checks each job itself and keeps its schedule, so a current "running" only covers
-- the note of a probe that cannot see the job's worker, as on a host with its own process table.
CREATE FUNCTION ql3_cache.load_job_checks(job_kind text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  found_elsewhere ql3_cache.job_check[] := ARRAY(
    SELECT DISTINCT ON (id) (id, r ->> 1, r ->> 2, (r ->> 3)::timestamptz,
                             format('%s [checked by %s]', CASE r ->> 4 WHEN 'running' THEN 'running:'
                                                          ELSE r ->> 4 END, owner),
                             checked, due, is_alive)::ql3_cache.job_check
      FROM ql3_cache.results AS stored
      JOIN ql3.supervisor_presence AS p ON (p.kind, p.owner) = (job_kind, stored.watcher COLLATE "C"),
           jsonb_array_elements(stored.results -> 'jobs') AS r,
           LATERAL (SELECT r ->> 0, checked_at - (r ->> 5)::bigint * interval '1 ms',
                           checked_at - (r ->> 6)::bigint * interval '1 ms') AS t (id, checked, due),
           LATERAL (SELECT r ->> 4 LIKE 'running%' AND NOT stopped
                           AND due > now() - interval '20 s') AS a (is_alive)
     WHERE stored.kind = job_kind AND checked IS NOT NULL
     ORDER BY id, (r ->> 3)::timestamptz DESC, is_alive DESC, checked DESC);
BEGIN
  -- The history has the note that was covered.
  UPDATE ql3.run_recovery_controls AS c
     SET detail = (SELECT note FROM ql3.judgements AS j WHERE (j.kind, j.id) = (c.kind, c.id)
                    ORDER BY judgement_id DESC LIMIT 1)
   WHERE kind = job_kind AND state = 'retry' AND detail LIKE '% [checked by %]'
     AND id NOT IN (SELECT id FROM unnest(found_elsewhere) WHERE is_alive);
  UPDATE ql3.run_recovery_controls AS c SET detail = f.note
    FROM unnest(found_elsewhere) AS f
   WHERE (c.kind, c.id, c.run_id, c.lost_at) = (job_kind, f.id, f.run_id, f.lost_at)
     AND f.is_alive AND c.state = 'retry' AND c.detail LIKE 'unknown%';
END $$;
