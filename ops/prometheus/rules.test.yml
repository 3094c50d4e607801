# Each alert once where it has to fire, and where it must not yet. Run by `promtool test rules`.
rule_files: [rules.yml]
evaluation_interval: 15s

tests:
  - name: the master is gone, and the secondaries say so
    interval: 15s
    input_series:
      - series: rlog_is_master{log="orders", node="master"}
        values: 1x4 stale
      - series: rlog_is_master{log="orders", node="secondary-1"}
        values: 0x24
    alert_rule_test:
      - { eval_time: 1m, alertname: RlogNoMaster, exp_alerts: [] }
      - eval_time: 5m
        alertname: RlogNoMaster
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: No master is elected for the log orders, so appends are refused.
              runbook: docs/operations/monitoring.md#no-master

  - name: a new node catches up with old changes of master, and later the master flaps
    interval: 1m
    input_series:
      - series: rlog_master_changes_total{log="orders", node="a"}
        values: 20x20 21+1x10
      - series: rlog_master_changes_total{log="orders", node="b"}
        values: 0x10 20x20
    alert_rule_test:
      - { eval_time: 20m, alertname: RlogMasterFlapping, exp_alerts: [] }
      - { eval_time: 25m, alertname: RlogMasterFlapping, exp_alerts: [] }
      - eval_time: 26m
        alertname: RlogMasterFlapping
        exp_alerts:
          - exp_labels: { severity: ticket, log: orders }
            exp_annotations:
              summary: The master of the log orders has changed 6 times in 15 minutes.
              runbook: docs/operations/monitoring.md#the-master-keeps-changing

  - name: the master changes six times during 50 minutes without a scrape
    interval: 1m
    input_series:
      - series: rlog_master_changes_total{log="orders", node="a"}
        values: 20x10 stale _x49 26x20
    alert_rule_test:
      - { eval_time: 65m, alertname: RlogMasterFlapping, exp_alerts: [] }

  - name: no node answers at all
    interval: 15s
    alert_rule_test:
      - eval_time: 1m
        alertname: RlogNoMaster
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: No master is elected for the log , so appends are refused.
              runbook: docs/operations/monitoring.md#no-master

  - name: every node of one log vanishes beside a live log
    interval: 1m
    input_series:
      - series: rlog_is_master{log="orders", node="master"}
        values: 1 1 stale
      - series: rlog_is_master{log="others", node="master"}
        values: 1x120
    alert_rule_test:
      - { eval_time: 1m, alertname: RlogNoMaster, exp_alerts: [] }
      - eval_time: 3m
        alertname: RlogNoMaster
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: No master is elected for the log orders, so appends are refused.
              runbook: docs/operations/monitoring.md#no-master
      - eval_time: 2h
        alertname: RlogNoMaster
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: No master is elected for the log orders, so appends are refused.
              runbook: docs/operations/monitoring.md#no-master

  - name: a node has never answered
    interval: 1m
    input_series:
      - series: up{job="replicated-log", instance="a:8000"}
        values: 0x6
      - series: up{job="replicated-log", instance="b:8000"}
        values: 1x6
      - series: up{job="other", instance="c:80"}
        values: 0x6
    alert_rule_test:
      - { eval_time: 4m, alertname: RlogScrapeFailing, exp_alerts: [] }
      - eval_time: 6m
        alertname: RlogScrapeFailing
        exp_alerts:
          - exp_labels: { severity: ticket, job: replicated-log, instance: 'a:8000' }
            exp_annotations:
              summary: The node at a:8000 cannot be scraped.
              runbook: docs/operations/monitoring.md#a-member-is-down

  - name: one clock stays wrong, and another is corrected
    interval: 1m
    input_series:
      - series: rlog_retention_clock_faults{log="orders", node="master"}
        values: 1x6
      - series: rlog_retention_clock_faults{log="others", node="master"}
        values: 1 0x5
    alert_rule_test:
      - { eval_time: 4m, alertname: RlogRetentionClockFault, exp_alerts: [] }
      - eval_time: 6m
        alertname: RlogRetentionClockFault
        exp_alerts:
          - exp_labels: { severity: ticket, log: orders }
            exp_annotations:
              summary: A wrong clock or timestamp can delay retention in the log orders.
              runbook: docs/operations/backup-retention.md#wrong-clocks

  - name: a standby takes over within seconds
    interval: 15s
    input_series:
      - series: rlog_is_master{log="orders", node="master"}
        values: 1x4 0x20
      - series: rlog_is_master{log="orders", node="standby"}
        values: 0x5 1x19
    alert_rule_test:
      - { eval_time: 1m30s, alertname: RlogNoMaster, exp_alerts: [] }
      - { eval_time: 5m, alertname: RlogNoMaster, exp_alerts: [] }

  - name: the quorum is lost; a log that has one is not concerned
    interval: 15s
    input_series:
      - series: rlog_quorum_ok{log="orders", node="master"}
        values: 1x4 0x20
      - series: rlog_quorum_ok{log="others", node="cut-off"}
        values: 0x24
      - series: rlog_quorum_ok{log="others", node="master"}
        values: 1x24
    alert_rule_test:
      - { eval_time: 1m, alertname: RlogNoQuorum, exp_alerts: [] }
      - eval_time: 2m
        alertname: RlogNoQuorum
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: Too few voters of the log orders are up, so appends are refused.
              runbook: docs/operations/monitoring.md#no-quorum

  - name: an entry stays uncommitted
    interval: 15s
    input_series:
      - series: rlog_exposed_seconds{log="orders", node="master"}
        values: 0 0 15 30 45
    alert_rule_test:
      - { eval_time: 45s, alertname: RlogExposed, exp_alerts: [] }
      - eval_time: 1m
        alertname: RlogExposed
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: >-
                An entry of the log orders has not been committed for 45s. A disk failure could lose it.
              runbook: docs/operations/monitoring.md#exposed-entries

  - name: one member lags for long, another one catches up
    interval: 15s
    input_series:
      - series: rlog_member_lag_entries{log="orders", node="master", member="secondary-1"}
        values: 5000x20
      - series: rlog_member_lag_entries{log="orders", node="master", member="secondary-2"}
        values: 5000x4 10x16
    alert_rule_test:
      - { eval_time: 1m, alertname: RlogMemberLagging, exp_alerts: [] }
      - eval_time: 4m
        alertname: RlogMemberLagging
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: master, member: secondary-1 }
            exp_annotations:
              summary: secondary-1 is 5000 entries behind in the log orders.
              runbook: docs/operations/monitoring.md#a-member-lags

  - name: appends that wait page, and a busy log does not
    interval: 15s
    input_series:
      - { series: 'rlog_waiting_clients{log="busy"}', values: 9x20 }
      - { series: 'rlog_waiting_seconds{log="busy"}', values: 0.01x20 }
      - { series: 'rlog_appends_total{log="busy", outcome="acknowledged"}', values: 0+100x20 }
      - { series: 'rlog_waiting_seconds{log="mixed"}', values: 0+15x20 }
      - { series: 'rlog_appends_total{log="mixed", outcome="acknowledged"}', values: 0+100x20 }
      - { series: 'rlog_waiting_clients{log="retrying"}', values: 1x20 }
    alert_rule_test:
      - { eval_time: 45s, alertname: RlogAppendsWaiting, exp_alerts: [] }
      - eval_time: 3m
        alertname: RlogAppendsWaiting
        exp_alerts:
          - exp_labels: { severity: page, log: mixed }
            exp_annotations:
              summary: Appends to the log mixed wait for their write concern.
              runbook: docs/operations/monitoring.md#appends-wait
          - exp_labels: { severity: page, log: retrying }
            exp_annotations:
              summary: Appends to the log retrying wait for their write concern.
              runbook: docs/operations/monitoring.md#appends-wait

  - name: a member that is up for 15 s in every four minutes flaps, and one that restarts does not
    interval: 15s
    input_series:
      - series: rlog_member_status{log="orders", member="a", status="Healthy"}
        values: 1 0x14 1 0x14 1 0x14 1 0x14
      - series: rlog_member_status{log="orders", member="b", status="Healthy"}
        values: 1x20 0x2 1x40
    alert_rule_test:
      - { eval_time: 7m, alertname: RlogMemberFlapping, exp_alerts: [] }
      - eval_time: 15m
        alertname: RlogMemberFlapping
        exp_alerts:
          - exp_labels: { severity: ticket, log: orders, member: a }
            exp_annotations:
              summary: a of the log orders keeps going down.
              runbook: docs/operations/monitoring.md#a-member-is-down

  - name: the states of members
    interval: 15s
    input_series:
      - series: rlog_member_status{log="orders", node="master", member="secondary-1", status="Unhealthy"}
        values: 1x40
      - series: rlog_member_status{log="orders", node="master", member="secondary-1", status="Healthy"}
        values: 0x40
      - series: rlog_member_status{log="orders", node="master", member="secondary-2", status="Foreign"}
        values: 1x40
      - series: rlog_member_status{log="orders", node="master", member="secondary-3", status="Differs"}
        values: 0x2 1x38
    alert_rule_test:
      - { eval_time: 4m, alertname: RlogMemberDown, exp_alerts: [] }
      - eval_time: 6m
        alertname: RlogMemberDown
        exp_alerts:
          - exp_labels: { severity: ticket, log: orders, node: master, member: secondary-1, status: Unhealthy }
            exp_annotations:
              summary: secondary-1 of the log orders is Unhealthy.
              runbook: docs/operations/monitoring.md#a-member-is-down
      - { eval_time: 15s, alertname: RlogMemberForeign, exp_alerts: [] }
      - eval_time: 1m
        alertname: RlogMemberForeign
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: master, member: secondary-2, status: Foreign }
            exp_annotations:
              summary: secondary-2 holds another log than the master of orders.
              runbook: docs/operations/recovery.md#a-foreign-node
      - { eval_time: 30s, alertname: RlogMemberDiffers, exp_alerts: [] }
      - eval_time: 1m
        alertname: RlogMemberDiffers
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: master, member: secondary-3, status: Differs }
            exp_annotations:
              summary: secondary-3 has diverged from the master of orders.
              runbook: docs/operations/monitoring.md#a-member-differs

  - name: a disk fills up, also one without a minimum
    interval: 15s
    input_series:
      - series: rlog_store_free_min_bytes{log="orders", node="master"}
        values: 268435456x20
      - series: rlog_store_free_bytes{log="orders", node="master"}
        values: 8589934592x4 536870912x16
      - series: rlog_store_free_min_bytes{log="orders", node="secondary-1"}
        values: 0x20
      - series: rlog_store_free_bytes{log="orders", node="secondary-1"}
        values: 8589934592x4 104857600x16
    alert_rule_test:
      - { eval_time: 1m, alertname: RlogDiskNearlyFull, exp_alerts: [] }
      - eval_time: 4m
        alertname: RlogDiskNearlyFull
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: master }
            exp_annotations:
              summary: >-
                The disk of master has 512MiB free. Below DISK_FREE_MIN the node refuses writes.
              runbook: docs/operations/monitoring.md#the-disk-is-nearly-full
          - exp_labels: { severity: page, log: orders, node: secondary-1 }
            exp_annotations:
              summary: >-
                The disk of secondary-1 has 100MiB free. Below DISK_FREE_MIN the node refuses writes.
              runbook: docs/operations/monitoring.md#the-disk-is-nearly-full

  - name: one of two disks is full, until a trim
    interval: 15s
    input_series:
      - series: rlog_store_full{log="orders", node="master"}
        values: 0x20
      - series: rlog_store_full{log="orders", node="secondary-1"}
        values: 0x3 1x8 0x8
    alert_rule_test:
      - { eval_time: 30s, alertname: RlogDiskFull, exp_alerts: [] }
      - eval_time: 2m
        alertname: RlogDiskFull
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: secondary-1 }
            exp_annotations:
              summary: The disk of secondary-1 is full, so it takes no entries of orders.
              runbook: docs/operations/monitoring.md#a-disk-is-full
      - { eval_time: 4m, alertname: RlogDiskFull, exp_alerts: [] }

  - name: one node repairs its damage at once, the other much later
    interval: 1m
    input_series:
      - series: rlog_store_losses{log="orders", node="master"}
        values: 0 1 0x12
      - series: rlog_store_losses{log="orders", node="secondary-1"}
        values: 0 1x8 0x4
    alert_rule_test:
      - { eval_time: 3m, alertname: RlogStoreDamaged, exp_alerts: [] }
      - eval_time: 8m
        alertname: RlogStoreDamaged
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: secondary-1 }
            exp_annotations:
              summary: Corruption in the log orders on secondary-1 is not repaired.
              runbook: docs/operations/monitoring.md#a-store-is-damaged
      - { eval_time: 12m, alertname: RlogStoreDamaged, exp_alerts: [] }

  - name: one member erases in minutes, the other stays behind across a failover
    interval: 1m
    input_series:
      - series: rlog_erasure_unfinished{log="orders", node="a", member="b"}
        values: 0 1x5 0x24 stale
      - series: rlog_erasure_unfinished{log="orders", node="a", member="c"}
        values: 0 1x30 stale
      - series: rlog_erasure_unfinished{log="orders", node="b", member="c"}
        values: _x32 1x38 0x5
    alert_rule_test:
      - { eval_time: 55m, alertname: RlogErasureUnfinished, exp_alerts: [] }
      - eval_time: 65m
        alertname: RlogErasureUnfinished
        exp_alerts:
          - exp_labels: { severity: ticket, log: orders, member: c }
            exp_annotations:
              summary: c has not finished an erasure in the log orders for an hour.
              runbook: docs/operations/monitoring.md#an-erasure-does-not-finish
      - { eval_time: 74m, alertname: RlogErasureUnfinished, exp_alerts: [] }

  - name: the broker has an alarm, then is gone
    interval: 15s
    input_series:
      - series: rlog_broker_blocked{log="orders", node="master"}
        values: 0x2 1x8 0x10
      - series: rlog_broker_connected{log="orders", node="master"}
        values: 1x10 0x10
    alert_rule_test:
      - { eval_time: 45s, alertname: RlogBrokerBlocked, exp_alerts: [] }
      - eval_time: 2m
        alertname: RlogBrokerBlocked
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: RabbitMQ blocks the publishers of the log orders, so appends are refused.
              runbook: docs/operations/monitoring.md#the-broker-is-blocked
      - { eval_time: 3m, alertname: RlogBrokerDisconnected, exp_alerts: [] }
      - eval_time: 5m
        alertname: RlogBrokerDisconnected
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: master }
            exp_annotations:
              summary: master of the log orders is not connected to RabbitMQ.
              runbook: docs/operations/monitoring.md#no-session-with-the-broker

  - name: the queue of a member is full
    interval: 15s
    input_series:
      - series: rlog_member_queue_overflowed{log="orders", node="master", member="secondary-1"}
        values: 0x2 1x8
    alert_rule_test:
      - { eval_time: 30s, alertname: RlogQueueOverflowed, exp_alerts: [] }
      - eval_time: 1m
        alertname: RlogQueueOverflowed
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: master, member: secondary-1 }
            exp_annotations:
              summary: The queue of secondary-1 is full and has dropped batches.
              runbook: docs/operations/monitoring.md#a-queue-has-overflowed

  - name: appends are rejected before the first scrape, and again later
    interval: 1m
    input_series:
      - series: rlog_amqp_appends_rejected_total{log="orders", node="master"}
        values: 73x30 74x10
      - series: rlog_amqp_appends_rejected_total{log="quiet", node="master"}
        values: 0x40
    alert_rule_test:
      - eval_time: 1m
        alertname: RlogAppendsRejected
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: The log orders has rejected appends that RabbitMQ had confirmed.
              runbook: docs/operations/monitoring.md#amqp-appends-are-rejected
      - { eval_time: 20m, alertname: RlogAppendsRejected, exp_alerts: [] }
      - eval_time: 32m
        alertname: RlogAppendsRejected
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: The log orders has rejected appends that RabbitMQ had confirmed.
              runbook: docs/operations/monitoring.md#amqp-appends-are-rejected

  - name: one consumer stops, and another is busy
    interval: 1m
    input_series:
      - series: rlog_consumer_lag_seconds{log="orders", node="master", consumer="billing"}
        values: 0+60x10
      - series: rlog_consumer_lag_seconds{log="orders", node="secondary-1", consumer="billing"}
        values: 0+60x10
      - series: rlog_consumer_lag_seconds{log="orders", node="master", consumer="mailer"}
        values: 2x10
    alert_rule_test:
      - { eval_time: 5m, alertname: RlogConsumerLagging, exp_alerts: [] }
      - eval_time: 8m
        alertname: RlogConsumerLagging
        exp_alerts:
          - exp_labels: { severity: page, log: orders, consumer: billing }
            exp_annotations:
              summary: The consumer billing of the log orders is over five minutes behind.
              runbook: docs/operations/monitoring.md#a-consumer-lags

  - name: the secondaries hear no master, so its silence is not taken for a failed scrape
    interval: 15s
    input_series:
      - { series: 'rlog_is_master{log="orders", node="master"}', values: 1x4 stale }
      - { series: 'rlog_is_master{log="orders", node="secondary-1"}', values: 0x24 }
      - { series: 'rlog_hears_master{log="orders", node="secondary-1"}', values: 1x4 0x20 }
    alert_rule_test:
      - eval_time: 1m45s
        alertname: RlogNoMaster
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: No master is elected for the log orders, so appends are refused.
              runbook: docs/operations/monitoring.md#no-master

  - name: one log's new grants are rolled out, and another has a node without any, and one that cannot reload
    interval: 1m
    input_series:
      - { series: 'rlog_grants_fingerprint{log="rolled", node="a"}', values: 7 281474976710655x9 }
      - { series: 'rlog_grants_fingerprint{log="rolled", node="b"}', values: 7x3 281474976710655x6 }
      - { series: 'rlog_grants_fingerprint{log="orders", node="a"}', values: 7x10 }
      - { series: 'rlog_grants_fingerprint{log="orders", node="b"}', values: 0x10 }
      - { series: 'rlog_grants_reload_failed{log="orders", node="a"}', values: 0x4 1x6 }
    alert_rule_test:
      - { eval_time: 4m, alertname: RlogGrantsDiffer, exp_alerts: [] }
      - { eval_time: 5m, alertname: RlogGrantsReloadFailed, exp_alerts: [] }
      - eval_time: 7m
        alertname: RlogGrantsDiffer
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: The nodes of the log orders enforce different grants.
              runbook: docs/operations/monitoring.md#the-grants-differ
      - eval_time: 7m
        alertname: RlogGrantsReloadFailed
        exp_alerts:
          - exp_labels: { severity: page, log: orders, node: a }
            exp_annotations:
              summary: a of the log orders cannot reload GRANTS_FILE or a token file, so a revocation may not apply.
              runbook: docs/operations/monitoring.md#the-grants-differ

  - name: acknowledgements stop while clients keep retrying
    interval: 15s
    input_series:
      - { series: 'rlog_waiting_clients{log="orders"}', values: 1x30 }
      - { series: 'rlog_appends_total{log="orders", outcome="acknowledged"}', values: 0+100x8 800x22 }
      - { series: 'rlog_appends_total{log="orders", outcome="timeout"}', values: 0+1x30 }
    alert_rule_test:
      - { eval_time: 3m, alertname: RlogAppendsWaiting, exp_alerts: [] }
      - eval_time: 4m
        alertname: RlogAppendsWaiting
        exp_alerts:
          - exp_labels: { severity: page, log: orders }
            exp_annotations:
              summary: Appends to the log orders wait for their write concern.
              runbook: docs/operations/monitoring.md#appends-wait

  - name: the backups of one server fail from minute 10 to minute 50
    interval: 1m
    input_series:
      - { series: 'rlog_backup_last_success_timestamp_seconds{instance="a"}', values: 0+60x10 600x38 3000+60x10 }
      - { series: 'rlog_backup_last_success_timestamp_seconds{instance="b"}', values: 0+60x60 }
    alert_rule_test:
      - { eval_time: 39m, alertname: RlogBackupStale, exp_alerts: [] }
      - eval_time: 42m
        alertname: RlogBackupStale
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: No recent backup has succeeded on a.
              runbook: docs/operations/monitoring.md#backups-do-not-succeed
      - { eval_time: 51m, alertname: RlogBackupStale, exp_alerts: [] }

  - name: two timers are installed after an hour, and one has its first success ten minutes later
    interval: 1m
    input_series:
      - { series: 'rlog_backup_last_success_timestamp_seconds{instance="a"}', values: _x60 0x30 }
      - { series: 'rlog_backup_last_success_timestamp_seconds{instance="b"}', values: _x60 0x9 4200+60x20 }
    alert_rule_test:
      - { eval_time: 59m, alertname: RlogBackupStale, exp_alerts: [] }
      - { eval_time: 74m, alertname: RlogBackupStale, exp_alerts: [] }
      - eval_time: 76m
        alertname: RlogBackupStale
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: No recent backup has succeeded on a.
              runbook: docs/operations/monitoring.md#backups-do-not-succeed

  - name: the server that takes the backups is down from minute 10 on
    interval: 1m
    input_series:
      - { series: 'rlog_backup_last_success_timestamp_seconds{instance="a"}', values: 0+60x10 stale }
    alert_rule_test:
      - { eval_time: 39m, alertname: RlogBackupStale, exp_alerts: [] }
      - eval_time: 42m
        alertname: RlogBackupStale
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: No recent backup has succeeded on a.
              runbook: docs/operations/monitoring.md#backups-do-not-succeed
