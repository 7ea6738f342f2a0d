# Queries for prometheus-postgres-exporter (--extend.query-path). Its role needs the observer profile.
# Each query is bounded like the view it reads: docs/3-operate/alerts.md.
# A query returns no value for what its role or its server cannot see, because a zero would look healthy.
ql3_exporter:
  query: "SELECT pg_is_in_recovery()::int AS standby"
  metrics:
    - standby:
        usage: "GAUGE"
        description: "1 on a standby. It needs no privilege, so it is present even if the other queries fail"

ql3_backlog:
  query: "SELECT kind, state, targets, extract(epoch FROM statement_timestamp() - due_since) AS overdue_seconds, most_failures FROM ql3.backlog WHERE attached"
  metrics:
    - kind:
        usage: "LABEL"
        description: "Kind of job"
    - state:
        usage: "LABEL"
        description: "Claim state; expired means that the lease was not renewed"
    - targets:
        usage: "GAUGE"
        description: "Jobs by claim state, counting at most 10000 due and 10000 parked jobs"
    - overdue_seconds:
        usage: "GAUGE"
        description: "How long the oldest check has been due; negative if none is due yet"
    - most_failures:
        usage: "GAUGE"
        description: "Highest failure count"

ql3_dispatches:
  query: "SELECT s.standing, count(o.attempt) AS attempts, coalesce(extract(epoch FROM max(o.age)), 0) AS oldest_seconds FROM unnest('{claimed,in flight,overdue,unknown,conflict}'::text[]) AS s (standing) LEFT JOIN ql3.dispatches_open AS o ON o.standing = s.standing WHERE ql3.may_see('dispatch') GROUP BY s.standing"
  metrics:
    - standing:
        usage: "LABEL"
        description: "claimed, in flight, overdue, unknown or conflict"
    - attempts:
        usage: "GAUGE"
        description: "Attempts in this state; absent if the role lacks the kind dispatch"
    - oldest_seconds:
        usage: "GAUGE"
        description: "Age of the oldest"

ql3_halted:
  query: "SELECT count(*) AS causes, coalesce(extract(epoch FROM statement_timestamp() - min(since) FILTER (WHERE halt IS NOT NULL)), 0) AS seconds FROM ql3.dispatch_halted HAVING count(*) > 0 OR (ql3.may_see('dispatch') AND NOT pg_is_in_recovery())"
  metrics:
    - causes:
        usage: "GAUGE"
        description: "Manual halts and unconfirmed promotions or restores; absent if the role lacks the kind dispatch, and on a standby without a manual halt"
    - seconds:
        usage: "GAUGE"
        description: "Age of the oldest manual halt"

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
  query: "SELECT CASE WHEN ql3.may_see(NULL) OR bool_or(NOT sound) THEN count(*) FILTER (WHERE NOT sound) END AS unsound, coalesce(max(event_id), 0) AS last_event FROM ql3.audit WHERE event_id > (SELECT coalesce(max(event_id), 0) - 1000 FROM ql3.audit)"
  metrics:
    - unsound:
        usage: "GAUGE"
        description: "Events among the last 1000 that break the hash chain; NaN instead of 0 if the role sees only some kinds"
    - last_event:
        usage: "COUNTER"
        description: "Number of the last audit event"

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
  query: "SELECT k.kind, r.jobs, r.median_seconds, r.max_seconds FROM ql3.job_kinds AS k, ql3.ql3_recovery_times(k.kind) AS r"
  metrics:
    - kind:
        usage: "LABEL"
        description: "Kind of job"
    - jobs:
        usage: "GAUGE"
        description: "Recoveries measured in the last hour, among the latest 10000 history rows"
    - median_seconds:
        usage: "GAUGE"
        description: "Median time from worker loss to requeue"
    - max_seconds:
        usage: "GAUGE"
        description: "Longest time from worker loss to requeue"
