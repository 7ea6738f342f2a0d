# Prometheus alert rules over docs/monitoring/queries.yaml and /metrics of ql3 supervise. Each has a section in
# docs/3-operate/alerts.md.
groups:
  - name: ql3
    rules:
      - alert: Ql3NoSupervisor
        expr: absent(ql3_last_pass_timestamp_seconds)
        for: 5m
        labels: {severity: page}
        annotations: {summary: "no supervisor is scraped", runbook: "docs/3-operate/alerts.md#ql3nosupervisor"}
      - alert: Ql3SupervisorSilent
        expr: time() - ql3_last_pass_timestamp_seconds > 180
        for: 2m
        labels: {severity: page}
        annotations: {summary: "a supervisor has finished no pass for 3 minutes", runbook: "docs/3-operate/alerts.md#ql3supervisorsilent"}
      - alert: Ql3OwnerVanished
        expr: sum by (kind) (ql3_backlog_targets{state="expired"}) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "claims expired and no supervisor took them over", runbook: "docs/3-operate/alerts.md#ql3ownervanished"}
      - alert: Ql3BacklogOverdue
        expr: max by (kind) (ql3_backlog_overdue_seconds{state!="manual"}) > 600
        for: 5m
        labels: {severity: page}
        annotations: {summary: "a check has been due for 10 minutes", runbook: "docs/3-operate/alerts.md#ql3backlogoverdue"}
      - alert: Ql3Parked
        expr: sum by (kind) (ql3_backlog_targets{state="manual"}) > 0
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "parked jobs need operator action", runbook: "docs/3-operate/alerts.md#ql3parked"}
      - alert: Ql3FailsAgainAndAgain
        expr: max by (kind) (ql3_backlog_most_failures) >= 5
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "the check of a job has failed 5 times or more", runbook: "docs/3-operate/alerts.md#ql3failsagainandagain"}
      - alert: Ql3SourceOrStoreFails
        expr: ql3_failed > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "a supervisor reports database errors or unreadable sources", runbook: "docs/3-operate/alerts.md#ql3sourceorstorefails"}
      - alert: Ql3Fenced
        expr: sum by (cause) (increase(ql3_fenced_total[15m])) > 10
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "claims are lost before they end", runbook: "docs/3-operate/alerts.md#ql3fenced"}
      - alert: Ql3DispatchOverdue
        expr: ql3_dispatches_attempts{standing="overdue"} > 0
        for: 10m
        labels: {severity: page}
        annotations: {summary: "a dispatch is overdue and has no outcome", runbook: "docs/3-operate/alerts.md#ql3dispatchoverdue"}
      - alert: Ql3DispatchUnknown
        expr: ql3_dispatches_attempts{standing="unknown"} > 0
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "the outcome of a dispatch is unknown", runbook: "docs/3-operate/alerts.md#ql3dispatchunknown"}
      - alert: Ql3DispatchConflict
        expr: ql3_dispatches_attempts{standing="conflict"} > 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "a dispatch has conflicting outcomes", runbook: "docs/3-operate/alerts.md#ql3dispatchconflict"}
      - alert: Ql3DispatchHalted
        expr: ql3_halted_causes > 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "dispatch is halted", runbook: "docs/3-operate/alerts.md#ql3dispatchhalted"}
      - alert: Ql3DispatchUnchecked
        # A standby cannot see every halt, so it counts only if no other server reports.
        expr: (ql3_exporter_standby == 0 unless ql3_halted_causes) or (ql3_exporter_standby unless on () ql3_halted_causes)
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "the exporter cannot see whether dispatch is halted", runbook: "docs/3-operate/alerts.md#ql3dispatchunchecked"}
      - alert: Ql3HorizonHeld
        expr: ql3_horizon_age_seconds > 900
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "dead rows cannot be removed", runbook: "docs/3-operate/alerts.md#ql3horizonheld"}
      - alert: Ql3AuditTampered
        expr: ql3_audit_unsound > 0
        labels: {severity: page}
        annotations: {summary: "the audit log was altered", runbook: "docs/3-operate/alerts.md#ql3audittampered"}
      - alert: Ql3JobsStuck
        expr: max by (kind, state) (ql3_source_jobs{state=~"unknown|dead"}) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "jobs without a live worker are not being requeued", runbook: "docs/3-operate/alerts.md#ql3jobsstuck"}
      - alert: Ql3CheckFails
        expr: max by (kind, check) (ql3_findings{level="fail"}) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "a check of ql3 doctor fails", runbook: "docs/3-operate/alerts.md#ql3checkfails"}
      - alert: Ql3JobGivenUp
        expr: max by (kind) (ql3_findings{check="given_up"}) > 0
        labels: {severity: ticket}
        annotations: {summary: "ql3 has failed a job instead of requeueing it", runbook: "docs/3-operate/alerts.md#ql3jobgivenup"}
      - alert: Ql3KeepsRestarting
        expr: changes(ql3_start_timestamp_seconds[30m]) >= 3
        labels: {severity: page}
        annotations: {summary: "a watcher or supervisor has restarted 3 times in 30 minutes", runbook: "docs/3-operate/alerts.md#ql3keepsrestarting"}
      - alert: Ql3QueueUnchecked
        expr: max by (kind) (ql3_findings{check="other_owner"}) unless on (kind) ql3_source_jobs
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "no reporter has a login that can read this queue", runbook: "docs/3-operate/alerts.md#ql3queueunchecked"}
      - alert: Ql3SupervisorsBehind
        expr: max by (kind) (max_over_time(ql3_findings{check="checks_overdue"}[2m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "checks have been due for more than 5 minutes", runbook: "docs/3-operate/alerts.md#ql3supervisorsbehind"}
