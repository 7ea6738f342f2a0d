# What prometheus-postgres-exporter asks a control database (--extend.query-path). The role needs the profile observer.
# Each query is bounded like the view it reads: docs/oncall.md.
ql3_backlog:
  query: "SELECT kind, state, targets, extract(epoch FROM statement_timestamp() - due_since) AS overdue_seconds, most_failures FROM ql3.backlog WHERE attached"
  metrics:
    - kind:
        usage: "LABEL"
        description: "Kind of the targets"
    - state:
        usage: "LABEL"
        description: "State; expired = its owner vanished"
    - targets:
        usage: "GAUGE"
        description: "Targets met by claims, at most 10000 of what is due and of what is parked"
    - overdue_seconds:
        usage: "GAUGE"
        description: "For how long the first of them has been due; negative = not yet"
    - most_failures:
        usage: "GAUGE"
        description: "Failures of the one that failed most"

ql3_dispatches:
  query: "SELECT s.standing, count(o.attempt) AS attempts, coalesce(extract(epoch FROM max(o.age)), 0) AS oldest_seconds FROM unnest('{claimed,in flight,overdue,unknown,conflict}'::text[]) AS s (standing) LEFT JOIN ql3.dispatches_open AS o ON o.standing = s.standing GROUP BY s.standing"
  metrics:
    - standing:
        usage: "LABEL"
        description: "claimed, in flight, overdue, unknown or conflict"
    - attempts:
        usage: "GAUGE"
        description: "Attempts that stand so"
    - oldest_seconds:
        usage: "GAUGE"
        description: "Age of the oldest"

ql3_halted:
  query: "SELECT count(*) AS causes, coalesce(extract(epoch FROM statement_timestamp() - min(since) FILTER (WHERE halt IS NOT NULL)), 0) AS seconds FROM ql3.dispatch_halted"
  metrics:
    - causes:
        usage: "GAUGE"
        description: "What halts dispatch: halts by hand and lineages nobody confirmed"
    - seconds:
        usage: "GAUGE"
        description: "Age of the oldest halt by hand (a promotion has none: when it happened is not known)"

ql3_horizon:
  query: "SELECT coalesce(max(extract(epoch FROM age)), 0) AS age_seconds, coalesce(max(transactions), 0) AS transactions FROM ql3.ql3_horizon()"
  metrics:
    - age_seconds:
        usage: "GAUGE"
        description: "Age of the oldest session, prepared transaction or standby that holds back VACUUM"
    - transactions:
        usage: "GAUGE"
        description: "Transactions that VACUUM must keep for the worst holder, slots included"

ql3_audit:
  query: "SELECT count(*) FILTER (WHERE NOT sound) AS unsound, coalesce(max(event_id), 0) AS last_event FROM ql3.audit WHERE event_id > (SELECT coalesce(max(event_id), 0) - 1000 FROM ql3.audit)"
  metrics:
    - unsound:
        usage: "GAUGE"
        description: "Of the last 1000 acts of operators, those whose record was tampered with"
    - last_event:
        usage: "COUNTER"
        description: "Number of the last act"

ql3_source:
  query: "SELECT kind, state, jobs, capped::int AS capped FROM ql3.job_counts WHERE jobs IS NOT NULL"
  metrics:
    - kind:
        usage: "LABEL"
        description: "Kind of job"
    - state:
        usage: "LABEL"
        description: "alive, unchecked, unknown, dead or parked"
    - jobs:
        usage: "GAUGE"
        description: "Jobs in this state; absent while the source is unreadable"
    - capped:
        usage: "GAUGE"
        description: "1 if only the oldest 250000 jobs were counted"

ql3_recovery:
  query: "SELECT kind, count(*) AS jobs, extract(epoch FROM percentile_disc(0.5) WITHIN GROUP (ORDER BY judged_at - lost_at)) AS median_seconds, extract(epoch FROM max(judged_at - lost_at)) AS max_seconds FROM (SELECT * FROM ql3.history LIMIT 10000) AS recent WHERE result = 'concluded' AND kind <> 'dispatch' AND isfinite(lost_at) AND judged_at > statement_timestamp() - interval '1 h' GROUP BY kind"
  metrics:
    - kind:
        usage: "LABEL"
        description: "Kind of job"
    - jobs:
        usage: "GAUGE"
        description: "Jobs recovered in the last hour, among the latest 10000 history rows"
    - median_seconds:
        usage: "GAUGE"
        description: "Median time from their lost_at to their recovery"
    - max_seconds:
        usage: "GAUGE"
        description: "Longest time from their lost_at to their recovery"
