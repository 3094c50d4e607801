# Alerts for replicated logs. `severity: page` wakes somebody, `ticket` can wait for the morning.
# `runbook` names the section of docs/operations/monitoring.md that says what to do. `promtool test rules
# ops/prometheus/rules.test.yml` tests them; docs/reference/metrics.md lists the metrics.
groups:
  - name: replicated-log
    rules:
      # A dead log exports nothing, and `absent` is silent beside a live one. So logs are remembered for
      # a week. A master that cannot be scraped lives as long as a secondary hears it. If no secondary says either
      # way, it is given 80 s.
      - alert: RlogNoMaster
        expr: (group by (log) (last_over_time(rlog_is_master[7d]))
          unless on (log) (rlog_is_master == 1 or rlog_hears_master == 1)
          unless on (log) (last_over_time(rlog_is_master[80s]) == 1 unless on (log) rlog_hears_master))
          or absent_over_time(rlog_is_master[80s])
        for: 30s
        labels: { severity: page }
        annotations:
          summary: No master is elected for the log {{ $labels.log }}, so appends are refused.
          runbook: docs/operations/monitoring.md#no-master

      # The maximum of all nodes, because one that catches up counts the log's whole history. It needs a
      # scrape from 15 minutes ago, or it would count the changes of a longer gap.
      - alert: RlogMasterFlapping
        expr: max by (log) (rlog_master_changes_total) - max by (log) (max_over_time(rlog_master_changes_total[1h] offset 15m)) > 5
          and on (log) last_over_time(rlog_master_changes_total[2m] offset 15m)
        labels: { severity: ticket }
        annotations:
          summary: The master of the log {{ $labels.log }} has changed {{ $value }} times in 15 minutes.
          runbook: docs/operations/monitoring.md#the-master-keeps-changing

      # Also covers a node that was never scraped, or a log that has been dead for over a week.
      - alert: RlogScrapeFailing
        expr: up{job=~"replicated-log.*"} == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The node at {{ $labels.instance }} cannot be scraped.
          runbook: docs/operations/monitoring.md#a-member-is-down

      - alert: RlogRetentionClockFault
        expr: max by (log) (rlog_retention_clock_faults) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A wrong clock or timestamp can delay retention in the log {{ $labels.log }}.
          runbook: docs/operations/backup-retention.md#wrong-clocks

      - alert: RlogNoQuorum
        expr: max by (log) (rlog_quorum_ok) == 0
        for: 15s
        labels: { severity: page }
        annotations:
          summary: Too few voters of the log {{ $labels.log }} are up, so appends are refused.
          runbook: docs/operations/monitoring.md#no-quorum

      - alert: RlogExposed
        expr: max by (log) (rlog_exposed_seconds) > 30
        labels: { severity: page }
        annotations:
          summary: >-
            An entry of the log {{ $labels.log }} has not been committed for
            {{ $value | humanizeDuration }}. A disk failure could lose it.
          runbook: docs/operations/monitoring.md#exposed-entries

      # The second part covers clients that time out and try again. It compares with
      # the last earlier sample, because increase() is empty after a failed scrape.
      - alert: RlogAppendsWaiting
        expr: max by (log) (rlog_waiting_seconds) > 30 or (max by (log) (rlog_waiting_clients) > 0
          unless count by (log) (rlog_appends_total{outcome="acknowledged"} > 0
          unless rlog_appends_total == last_over_time(rlog_appends_total[1h] offset 1m)))
        for: 1m
        labels: { severity: page }
        annotations:
          summary: Appends to the log {{ $labels.log }} wait for their write concern.
          runbook: docs/operations/monitoring.md#appends-wait

      # Each return restarts the five minutes of RlogMemberDown.
      - alert: RlogMemberFlapping
        expr: max by (log, member) (changes(rlog_member_status{status="Healthy"}[30m])) >= 6
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.member }} of the log {{ $labels.log }} keeps going down.'
          runbook: docs/operations/monitoring.md#a-member-is-down

      - alert: RlogMemberLagging
        expr: rlog_member_lag_entries > 1000
        for: 2m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.member }} is {{ $value }} entries behind in the log {{ $labels.log }}.'
          runbook: docs/operations/monitoring.md#a-member-lags

      - alert: RlogMemberDown
        expr: rlog_member_status{status=~"Suspected|Unhealthy|Unknown"} == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.member }} of the log {{ $labels.log }} is {{ $labels.status }}.'
          runbook: docs/operations/monitoring.md#a-member-is-down

      - alert: RlogMemberForeign
        expr: rlog_member_status{status="Foreign"} == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.member }} holds another log than the master of {{ $labels.log }}.'
          runbook: docs/operations/recovery.md#a-foreign-node

      - alert: RlogMemberDiffers
        expr: rlog_member_status{status="Differs"} == 1
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.member }} has diverged from the master of {{ $labels.log }}.'
          runbook: docs/operations/monitoring.md#a-member-differs

      - alert: RlogDiskNearlyFull
        expr: rlog_store_free_bytes < 4 * clamp_min(rlog_store_free_min_bytes, 268435456)
        for: 1m
        labels: { severity: page }
        annotations:
          summary: >-
            The disk of {{ $labels.node }} has {{ $value | humanize1024 }}B free. Below DISK_FREE_MIN
            the node refuses writes.
          runbook: docs/operations/monitoring.md#the-disk-is-nearly-full

      - alert: RlogDiskFull
        expr: rlog_store_full == 1
        for: 15s
        labels: { severity: page }
        annotations:
          summary: 'The disk of {{ $labels.node }} is full, so it takes no entries of {{ $labels.log }}.'
          runbook: docs/operations/monitoring.md#a-disk-is-full

      - alert: RlogStoreDamaged
        expr: rlog_store_losses > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: 'Corruption in the log {{ $labels.log }} on {{ $labels.node }} is not repaired.'
          runbook: docs/operations/monitoring.md#a-store-is-damaged

      - alert: RlogErasureUnfinished
        expr: max by (log, member) (rlog_erasure_unfinished) == 1
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.member }} has not finished an erasure in the log {{ $labels.log }} for an hour.'
          runbook: docs/operations/monitoring.md#an-erasure-does-not-finish

      # The gauge comes from ops/systemd/replicated-log-backup.service, through node_exporter. It is absent
      # where that unit has never run. It is 0 until the first success, so `for` is the time that a first
      # backup gets. The last value is remembered for a week, because a server that is down takes no backups.
      - alert: RlogBackupStale
        expr: time() - max by (instance) (last_over_time(rlog_backup_last_success_timestamp_seconds[7d])) > 900
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: No recent backup has succeeded on {{ $labels.instance }}.
          runbook: docs/operations/monitoring.md#backups-do-not-succeed

      - alert: RlogBrokerBlocked
        expr: max by (log) (rlog_broker_blocked) == 1
        for: 15s
        labels: { severity: page }
        annotations:
          summary: RabbitMQ blocks the publishers of the log {{ $labels.log }}, so appends are refused.
          runbook: docs/operations/monitoring.md#the-broker-is-blocked

      - alert: RlogBrokerDisconnected
        expr: rlog_broker_connected == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.node }} of the log {{ $labels.log }} is not connected to RabbitMQ.'
          runbook: docs/operations/monitoring.md#no-session-with-the-broker

      - alert: RlogQueueOverflowed
        expr: rlog_member_queue_overflowed == 1
        labels: { severity: page }
        annotations:
          summary: The queue of {{ $labels.member }} is full and has dropped batches.
          runbook: docs/operations/monitoring.md#a-queue-has-overflowed

      # A new master can reject a backlog before its first scrape, which increase() would not see.
      - alert: RlogAppendsRejected
        expr: count by (log) (increase(rlog_amqp_appends_rejected_total[15m]) > 0
          or (rlog_amqp_appends_rejected_total > 0
          unless rlog_amqp_appends_rejected_total == last_over_time(rlog_amqp_appends_rejected_total[1d] offset 15m)))
        labels: { severity: page }
        annotations:
          summary: The log {{ $labels.log }} has rejected appends that RabbitMQ had confirmed.
          runbook: docs/operations/monitoring.md#amqp-appends-are-rejected

      # Nodes differ for a moment after each change, and for minutes while it is rolled out.
      - alert: RlogGrantsDiffer
        expr: max by (log) (rlog_grants_fingerprint) != min by (log) (rlog_grants_fingerprint)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: The nodes of the log {{ $labels.log }} enforce different grants.
          runbook: docs/operations/monitoring.md#the-grants-differ

      - alert: RlogGrantsReloadFailed
        expr: rlog_grants_reload_failed == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.node }} of the log {{ $labels.log }} cannot reload GRANTS_FILE or a token file, so a revocation may not apply.'
          runbook: docs/operations/monitoring.md#the-grants-differ

      # By age, because a busy consumer is always some entries behind.
      - alert: RlogConsumerLagging
        expr: max by (log, consumer) (rlog_consumer_lag_seconds) > 300
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The consumer {{ $labels.consumer }} of the log {{ $labels.log }} is over five minutes behind.
          runbook: docs/operations/monitoring.md#a-consumer-lags
