# promtool test rules: each alert stays quiet until its time is over, and then says for what it fires and for nothing else.
# t/monitoring runs it, and wants a test of every alert.
rule_files: [../../../docs/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: Ql3NoSupervisor
    interval: 1m
    input_series:
      - {series: 'ql3_safe', values: '1x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3NoSupervisor}
      - eval_time: 6m
        alertname: Ql3NoSupervisor
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "no supervisor is scraped", runbook: "docs/3-operate/alerts.md#ql3nosupervisor"}
  - name: Ql3SupervisorSilent
    interval: 1m
    input_series:
      - {series: 'ql3_last_pass_timestamp_seconds{cell="1"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3SupervisorSilent}
      - eval_time: 6m
        alertname: Ql3SupervisorSilent
        exp_alerts:
          - exp_labels: {severity: page, cell: "1"}
            exp_annotations: {summary: "a supervisor has finished no pass for 3 minutes", runbook: "docs/3-operate/alerts.md#ql3supervisorsilent"}
  - name: Ql3OwnerVanished
    interval: 1m
    input_series:
      - {series: 'ql3_backlog_targets{kind="job",state="expired"}', values: '0x4 1x20'}
      - {series: 'ql3_backlog_targets{kind="job",state="claimed"}', values: '5x30'}
      - {series: 'ql3_backlog_targets{kind="well",state="expired"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 9m, alertname: Ql3OwnerVanished}
      - eval_time: 11m
        alertname: Ql3OwnerVanished
        exp_alerts:
          - exp_labels: {severity: page, kind: job}
            exp_annotations: {summary: "claims expired and no supervisor took them over", runbook: "docs/3-operate/alerts.md#ql3ownervanished"}
  - name: Ql3BacklogOverdue
    interval: 1m
    input_series:
      - {series: 'ql3_backlog_overdue_seconds{kind="job",state="retry"}', values: '0+60x30'}
      - {series: 'ql3_backlog_overdue_seconds{kind="parked",state="manual"}', values: '9000x30'}
      - {series: 'ql3_backlog_overdue_seconds{kind="well",state="retry"}', values: '-60x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: Ql3BacklogOverdue}
      - eval_time: 17m
        alertname: Ql3BacklogOverdue
        exp_alerts:
          - exp_labels: {severity: page, kind: job}
            exp_annotations: {summary: "a check has been due for 10 minutes", runbook: "docs/3-operate/alerts.md#ql3backlogoverdue"}
  - name: Ql3Parked
    interval: 1m
    input_series:
      - {series: 'ql3_backlog_targets{kind="job",state="manual"}', values: '0x4 2x20'}
      - {series: 'ql3_backlog_targets{kind="well",state="retry"}', values: '7x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: Ql3Parked}
      - eval_time: 6m
        alertname: Ql3Parked
        exp_alerts:
          - exp_labels: {severity: ticket, kind: job}
            exp_annotations: {summary: "parked jobs need operator action", runbook: "docs/3-operate/alerts.md#ql3parked"}
  - name: Ql3FailsAgainAndAgain
    interval: 1m
    input_series:
      - {series: 'ql3_backlog_most_failures{kind="job",state="retry"}', values: '4x4 5x20'}
      - {series: 'ql3_backlog_most_failures{kind="well",state="retry"}', values: '4x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: Ql3FailsAgainAndAgain}
      - eval_time: 6m
        alertname: Ql3FailsAgainAndAgain
        exp_alerts:
          - exp_labels: {severity: ticket, kind: job}
            exp_annotations: {summary: "the check of a job has failed 5 times or more", runbook: "docs/3-operate/alerts.md#ql3failsagainandagain"}
  - name: Ql3SourceOrStoreFails
    interval: 1m
    input_series:
      - {series: 'ql3_failed{cell="2"}', values: '0x4 1x20'}
      - {series: 'ql3_failed{cell="1"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 9m, alertname: Ql3SourceOrStoreFails}
      - eval_time: 11m
        alertname: Ql3SourceOrStoreFails
        exp_alerts:
          - exp_labels: {severity: page, cell: "2"}
            exp_annotations: {summary: "a supervisor reports database errors or unreadable sources", runbook: "docs/3-operate/alerts.md#ql3sourceorstorefails"}
  - name: Ql3Fenced
    interval: 1m
    input_series:
      - {series: 'ql3_fenced_total{cell="1",cause="late"}', values: '0+1x60'}
      - {series: 'ql3_fenced_total{cell="1",cause="refused"}', values: '0+0.2x60'}
    alert_rule_test:
      - {eval_time: 5m, alertname: Ql3Fenced}
      - eval_time: 20m
        alertname: Ql3Fenced
        exp_alerts:
          - exp_labels: {severity: ticket, cause: late}
            exp_annotations: {summary: "claims are lost before they end", runbook: "docs/3-operate/alerts.md#ql3fenced"}
  - name: Ql3DispatchOverdue
    interval: 1m
    input_series:
      - {series: 'ql3_dispatches_attempts{standing="overdue"}', values: '0x4 1x30'}
      - {series: 'ql3_dispatches_attempts{standing="in flight"}', values: '3x40'}
    alert_rule_test:
      - {eval_time: 14m, alertname: Ql3DispatchOverdue}
      - eval_time: 16m
        alertname: Ql3DispatchOverdue
        exp_alerts:
          - exp_labels: {severity: page, standing: overdue}
            exp_annotations: {summary: "a dispatch is overdue and has no outcome", runbook: "docs/3-operate/alerts.md#ql3dispatchoverdue"}
  - name: Ql3DispatchUnknown
    interval: 1m
    input_series:
      - {series: 'ql3_dispatches_attempts{standing="unknown"}', values: '0x4 1x30'}
      - {series: 'ql3_dispatches_attempts{standing="claimed"}', values: '3x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: Ql3DispatchUnknown}
      - eval_time: 6m
        alertname: Ql3DispatchUnknown
        exp_alerts:
          - exp_labels: {severity: ticket, standing: unknown}
            exp_annotations: {summary: "the outcome of a dispatch is unknown", runbook: "docs/3-operate/alerts.md#ql3dispatchunknown"}
  - name: Ql3DispatchConflict
    interval: 1m
    input_series:
      - {series: 'ql3_dispatches_attempts{standing="conflict"}', values: '0x4 1x30'}
      - {series: 'ql3_dispatches_attempts{standing="claimed"}', values: '3x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: Ql3DispatchConflict}
      - eval_time: 6m
        alertname: Ql3DispatchConflict
        exp_alerts:
          - exp_labels: {severity: page, standing: conflict}
            exp_annotations: {summary: "a dispatch has conflicting outcomes", runbook: "docs/3-operate/alerts.md#ql3dispatchconflict"}
  - name: Ql3DispatchHalted
    interval: 1m
    input_series:
      - {series: 'ql3_halted_causes', values: '0x4 1x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: Ql3DispatchHalted}
      - eval_time: 6m
        alertname: Ql3DispatchHalted
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "dispatch is halted", runbook: "docs/3-operate/alerts.md#ql3dispatchhalted"}
  - name: Ql3DispatchUnchecked
    interval: 1m
    input_series:
      - {series: 'ql3_exporter_standby{instance="primary"}', values: '0x9 stale'}
      - {series: 'ql3_halted_causes{instance="primary"}', values: '0x9 stale'}
      - {series: 'ql3_exporter_standby{instance="team"}', values: '0x9 stale'}
      - {series: 'ql3_exporter_standby{instance="standby"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3DispatchUnchecked}
      - eval_time: 6m
        alertname: Ql3DispatchUnchecked
        exp_alerts:
          - exp_labels: {severity: ticket, instance: team}
            exp_annotations: {summary: "the exporter cannot see whether dispatch is halted", runbook: "docs/3-operate/alerts.md#ql3dispatchunchecked"}
      - eval_time: 16m
        alertname: Ql3DispatchUnchecked
        exp_alerts:
          - exp_labels: {severity: ticket, instance: standby}
            exp_annotations: {summary: "the exporter cannot see whether dispatch is halted", runbook: "docs/3-operate/alerts.md#ql3dispatchunchecked"}
  - name: Ql3HorizonHeld
    interval: 1m
    input_series:
      - {series: 'ql3_horizon_age_seconds', values: '0+60x60'}
    alert_rule_test:
      - {eval_time: 20m, alertname: Ql3HorizonHeld}
      - eval_time: 22m
        alertname: Ql3HorizonHeld
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations: {summary: "dead rows cannot be removed", runbook: "docs/3-operate/alerts.md#ql3horizonheld"}
  - name: Ql3AuditTampered
    interval: 1m
    input_series:
      - {series: 'ql3_audit_unsound', values: '0x4 1x30'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3AuditTampered}
      - eval_time: 5m
        alertname: Ql3AuditTampered
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "the audit log was altered", runbook: "docs/3-operate/alerts.md#ql3audittampered"}
  - name: Ql3JobsStuck
    interval: 1m
    input_series:
      - {series: 'ql3_source_jobs{kind="job",state="alive"}', values: '300x20'}
      - {series: 'ql3_source_jobs{kind="job",state="unknown"}', values: '4x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3JobsStuck}
      - eval_time: 6m
        alertname: Ql3JobsStuck
        exp_alerts:
          - exp_labels: {severity: page, kind: job, state: unknown}
            exp_annotations: {summary: "jobs without a live worker are not being requeued", runbook: "docs/3-operate/alerts.md#ql3jobsstuck"}
  - name: Ql3CheckFails
    interval: 1m
    input_series:
      - {series: 'ql3_findings{kind="job",check="no_witness",level="warn"}', values: '1x20'}
      - {series: 'ql3_findings{kind="job",check="no_wrapper",level="fail"}', values: '2x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3CheckFails}
      - eval_time: 6m
        alertname: Ql3CheckFails
        exp_alerts:
          - exp_labels: {severity: page, kind: job, check: no_wrapper}
            exp_annotations: {summary: "a check of ql3 doctor fails", runbook: "docs/3-operate/alerts.md#ql3checkfails"}
  - name: Ql3JobGivenUp
    interval: 1m
    input_series:
      - {series: 'ql3_findings{kind="mail",check="no_witness",level="warn"}', values: '1x20'}
      - {series: 'ql3_findings{kind="job",check="given_up",level="warn"}', values: '_ _ 1 1 stale'}
    alert_rule_test:
      - {eval_time: 1m, alertname: Ql3JobGivenUp}
      - eval_time: 2m
        alertname: Ql3JobGivenUp
        exp_alerts:
          - exp_labels: {severity: ticket, kind: job}
            exp_annotations: {summary: "ql3 has failed a job instead of requeueing it", runbook: "docs/3-operate/alerts.md#ql3jobgivenup"}
      - {eval_time: 5m, alertname: Ql3JobGivenUp}
  - name: Ql3KeepsRestarting
    interval: 1m
    input_series:
      - {series: 'ql3_start_timestamp_seconds{instance="deployed"}', values: '0 0 100x50'}
      - {series: 'ql3_start_timestamp_seconds{instance="crashing"}', values: '0 stale 100 100 220 stale 340x50'}
    alert_rule_test:
      - {eval_time: 5m, alertname: Ql3KeepsRestarting}
      - eval_time: 6m
        alertname: Ql3KeepsRestarting
        exp_alerts:
          - exp_labels: {severity: page, instance: crashing}
            exp_annotations: {summary: "a watcher or supervisor has restarted 3 times in 30 minutes", runbook: "docs/3-operate/alerts.md#ql3keepsrestarting"}
      - {eval_time: 40m, alertname: Ql3KeepsRestarting}
  - name: Ql3QueueUnchecked
    interval: 1m
    input_series:
      - {series: 'ql3_findings{kind="mail",check="other_owner",level="warn"}', values: '1x20'}
      - {series: 'ql3_findings{kind="job",check="other_owner",level="warn"}', values: '1x20'}
      - {series: 'ql3_source_jobs{kind="mail",state="alive",instance="second"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3QueueUnchecked}
      - eval_time: 6m
        alertname: Ql3QueueUnchecked
        exp_alerts:
          - exp_labels: {severity: ticket, kind: job}
            exp_annotations: {summary: "no reporter has a login that can read this queue", runbook: "docs/3-operate/alerts.md#ql3queueunchecked"}
  - name: Ql3SupervisorsBehind
    interval: 1m
    input_series:
      # The finding is absent while a peer holds a lost host's jobs.
      - {series: 'ql3_findings{kind="job",check="checks_overdue",level="warn"}', values: '1 1 1 stale 1x6 stale'}
      - {series: 'ql3_findings{kind="resumed",check="checks_overdue",level="warn"}', values: '1 1 stale'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Ql3SupervisorsBehind}
      - eval_time: 6m
        alertname: Ql3SupervisorsBehind
        exp_alerts:
          - exp_labels: {severity: ticket, kind: job}
            exp_annotations: {summary: "checks have been due for more than 5 minutes", runbook: "docs/3-operate/alerts.md#ql3supervisorsbehind"}
      - {eval_time: 10m, alertname: Ql3CheckFails}
      - {eval_time: 15m, alertname: Ql3SupervisorsBehind}
