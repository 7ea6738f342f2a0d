
CREATE TYPE ql3.claimer AS (owner text COLLATE "C", started_at timestamptz, seen_at timestamptz, lease interval);
COMMENT ON TYPE ql3.claimer IS 'A row of recent_claimers';

CREATE FUNCTION ql3.recent_claimers(kind text, generation bigint) RETURNS SETOF ql3.claimer
  LANGUAGE c STABLE PARALLEL UNSAFE COST 100 ROWS 4 SET search_path = pg_catalog, pg_temp
  AS '$libdir/ql3', 'ql3_recent_claimers';
COMMENT ON FUNCTION ql3.recent_claimers IS 'Internal: the latest callers of ql3_claim for a source, from shared memory.';

-- The filter is outside the union, because the planner would push a reader's own conditions into a top-level union.
CREATE OR REPLACE VIEW ql3.supervisors WITH (security_barrier) AS
  SELECT u.* FROM (
    SELECT p.kind, p.owner, p.probe, p.started_at, p.seen_at, p.checked_at,
           NOT p.stopped AND p.seen_at > statement_timestamp() - interval '20 s'
                         AND p.seen_at < statement_timestamp() + interval '20 s' AS running
      FROM ql3.supervisor_presence AS p
    UNION ALL
    -- A supervisor does not claim while it probes a batch, which may take as long as its lease.
    SELECT s.kind, c.owner, 'ql3_claim'::text AS probe, c.started_at, c.seen_at, NULL::timestamptz AS checked_at,
           c.seen_at > statement_timestamp() - greatest(c.lease, interval '20 s')
             AND c.seen_at < statement_timestamp() + interval '20 s' AS running
      FROM ql3.recovery_sources AS s, ql3.recent_claimers(s.kind, s.generation) AS c
     WHERE s.attached AND c.seen_at > statement_timestamp() - interval '1 day'
       -- The CLI sends its heartbeats under its owner's name, with a suffix.
       AND NOT EXISTS (SELECT FROM ql3.supervisor_presence AS p
                        WHERE p.kind = s.kind AND starts_with(p.owner || ':', c.owner || ':')
                          AND p.seen_at > c.seen_at - interval '20 s')
  ) AS u WHERE ql3.may_see(u.kind);
COMMENT ON VIEW ql3.supervisors IS
  'The supervisors of the last day, by kind. running is false after a clean stop, or 20 seconds without a heartbeat. On a primary, it also lists the last four owners that only call ql3_claim. Each counts as running for the length of its lease, and at least 20 seconds';
