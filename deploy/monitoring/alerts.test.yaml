# promtool test rules alerts.test.yaml
# In each test the alert is quiet at first, and fires after a fault that begins at minute 30.
rule_files:
  - alerts.yaml
tests:
  - interval: 1m
    input_series:
      - series: up{job="highwater", instance="a:9644"}
        values: 1x29 0x60
      - series: up{job="highwater", instance="b:9644"}
        values: 1x90
      - series: up{job="other", instance="c:9100"}
        values: 0x90
    alert_rule_test:
      - { alertname: HighwaterNodeDown, eval_time: 31m, exp_alerts: [] }
      - alertname: HighwaterNodeDown
        eval_time: 33m
        exp_alerts:
          - exp_labels: { severity: critical, job: highwater, instance: 'a:9644' }
            exp_annotations:
              summary: Prometheus cannot scrape a:9644.
              runbook_url: docs/operations/runbook.md#highwaternodedown

  - interval: 1m
    input_series:
      - series: up{job="highwater", instance="a:9644"}
        values: 1x29 stale
      - series: up{job="other", instance="c:9100"}
        values: 1x90
    alert_rule_test:
      - { alertname: HighwaterNoTargets, eval_time: 31m, exp_alerts: [] }
      - alertname: HighwaterNoTargets
        eval_time: 33m
        exp_alerts:
          - exp_labels: { severity: critical, job: highwater }
            exp_annotations:
              summary: Prometheus knows no node, so no other alert can fire.
              runbook_url: docs/operations/runbook.md#highwaternotargets

  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_fencedbrokercount{job="highwater", instance="a:9644"}
        values: 0x29 1x60
      - series: kafka_controller_kafkacontroller_fencedbrokercount{job="highwater", instance="b:9644"}
        values: 0x90
    alert_rule_test:
      - { alertname: HighwaterBrokerFenced, eval_time: 34m, exp_alerts: [] }
      - alertname: HighwaterBrokerFenced
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater }
            exp_annotations:
              summary: 1 registered brokers do not serve.
              runbook_url: docs/operations/runbook.md#highwaterbrokerfenced

  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="highwater", instance="a:9644"}
        values: 1x9 0x80
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="highwater", instance="b:9644"}
        values: 0x9 1x19 0x60
    alert_rule_test:
      - { alertname: HighwaterNoActiveController, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterNoActiveController
        eval_time: 32m
        exp_alerts:
          - exp_labels: { severity: critical, job: highwater }
            exp_annotations:
              summary: The cluster has 0 active controllers instead of one.
              runbook_url: docs/operations/runbook.md#highwaternoactivecontroller

  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="highwater", instance="a:9644"}
        values: 0x29 4x60
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="highwater", instance="b:9644"}
        values: 0x90
    alert_rule_test:
      - { alertname: HighwaterOfflinePartitions, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterOfflinePartitions
        eval_time: 32m
        exp_alerts:
          - exp_labels: { severity: critical, job: highwater }
            exp_annotations:
              summary: 4 partitions have no leader.
              runbook_url: docs/operations/runbook.md#highwaterofflinepartitions

  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_underminisrpartitioncount{job="highwater", instance="a:9644"}
        values: 0x29 2x60
      - series: kafka_server_replicamanager_underminisrpartitioncount{job="highwater", instance="b:9644"}
        values: 0x29 3x60
    alert_rule_test:
      - { alertname: HighwaterTooFewInSyncReplicas, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterTooFewInSyncReplicas
        eval_time: 32m
        exp_alerts:
          - exp_labels: { severity: critical, job: highwater }
            exp_annotations:
              summary: 5 partitions refuse writes with acks=all.
              runbook_url: docs/operations/runbook.md#highwatertoofewinsyncreplicas

  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="highwater", instance="a:9644"}
        values: 0x4 6x9 0x14 6x60
    alert_rule_test:
      - { alertname: HighwaterUnderReplicatedPartitions, eval_time: 14m, exp_alerts: [] }
      - alertname: HighwaterUnderReplicatedPartitions
        eval_time: 46m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater }
            exp_annotations:
              summary: 6 partitions have a replica that is out of sync.
              runbook_url: docs/operations/runbook.md#highwaterunderreplicatedpartitions

  - interval: 1m
    input_series:
      - series: kafka_controller_controllerstats_uncleanleaderelections_total{job="highwater", instance="a:9644"}
        values: 2x19 0x9 1x60
    alert_rule_test:
      - { alertname: HighwaterUncleanElection, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterUncleanElection
        eval_time: 31m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater }
            exp_annotations:
              summary: A replica that was not in sync has become a leader. Records may be lost.
              runbook_url: docs/operations/runbook.md#highwateruncleanelection

  - interval: 1m
    input_series:
      - series: kafka_log_logmanager_logdirectoryoffline{job="highwater", instance="a:9644", logdirectory="/data"}
        values: 0x29 1x60
    alert_rule_test:
      - { alertname: HighwaterLogDirFailed, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterLogDirFailed
        eval_time: 31m
        exp_alerts:
          - exp_labels:
              { severity: critical, job: highwater, instance: 'a:9644', logdirectory: '/data' }
            exp_annotations:
              summary: /data on a:9644 has failed.
              runbook_url: docs/operations/runbook.md#highwaterlogdirfailed

  - interval: 1m
    input_series:
      - series: highwater_log_dir_oldest_wait_seconds{job="highwater", instance="a:9644", logdirectory="/data"}
        values: 8x29 45+60x60
    alert_rule_test:
      - { alertname: HighwaterDiskHanging, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterDiskHanging
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              { severity: critical, job: highwater, instance: 'a:9644', logdirectory: '/data' }
            exp_annotations:
              summary: /data on a:9644 hangs. Its oldest operation has waited 45s.
              runbook_url: docs/operations/runbook.md#highwaterdiskhanging

  - interval: 1m
    input_series:
      - series: highwater_replication_commit_stall_seconds{job="highwater", instance="a:9644", topic="orders", partition="0"}
        values: 7x29 45+60x60
    alert_rule_test:
      - { alertname: HighwaterCommitsStalled, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterCommitsStalled
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              {
                severity: critical,
                job: highwater,
                instance: 'a:9644',
                topic: 'orders',
                partition: '0',
              }
            exp_annotations:
              summary: orders-0 on a:9644 has committed nothing for 45s.
              runbook_url: docs/operations/runbook.md#highwatercommitsstalled

  - interval: 1m
    input_series:
      - series: highwater_replication_replicas_aside{job="highwater", instance="a:9644", cause="slow"}
        values: _x30 6x60
    alert_rule_test:
      - { alertname: HighwaterReplicasAside, eval_time: 31m, exp_alerts: [] }
      - alertname: HighwaterReplicasAside
        eval_time: 33m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, instance: 'a:9644', cause: 'slow' }
            exp_annotations:
              summary: 6 replicas on a:9644 have stepped aside for a slow disk.
              runbook_url: docs/operations/runbook.md#highwaterreplicasaside

  - interval: 1m
    input_series:
      - series: highwater_log_dir_recent_flush_seconds{job="highwater", instance="a:9644", logdirectory="/data"}
        values: 0.005x20 2 0.005x7 0.3x60
    alert_rule_test:
      - { alertname: HighwaterDiskSlow, eval_time: 31m, exp_alerts: [] }
      - alertname: HighwaterDiskSlow
        eval_time: 36m
        exp_alerts:
          - exp_labels:
              { severity: warning, job: highwater, instance: 'a:9644', logdirectory: '/data' }
            exp_annotations:
              summary: Flushes in /data on a:9644 take 300ms.
              runbook_url: docs/operations/runbook.md#highwaterdiskslow

  - interval: 1m
    input_series:
      - series: highwater_log_dir_free_bytes{job="highwater", instance="a:9644", logdirectory="/data"}
        values: 16x29 14x60
      - series: highwater_log_dir_total_bytes{job="highwater", instance="a:9644", logdirectory="/data"}
        values: 100x90
    alert_rule_test:
      - { alertname: HighwaterDiskSpaceLow, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterDiskSpaceLow
        eval_time: 41m
        exp_alerts:
          - exp_labels:
              { severity: warning, job: highwater, instance: 'a:9644', logdirectory: '/data' }
            exp_annotations:
              summary: /data on a:9644 has 14% free.
              runbook_url: docs/operations/runbook.md#highwaterdiskspacelow

  - interval: 1m
    input_series:
      - series: highwater_log_dir_free_bytes{job="highwater", instance="a:9644", logdirectory="/data"}
        values: 6x29 4x60
      - series: highwater_log_dir_total_bytes{job="highwater", instance="a:9644", logdirectory="/data"}
        values: 100x90
    alert_rule_test:
      - { alertname: HighwaterDiskAlmostFull, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterDiskAlmostFull
        eval_time: 32m
        exp_alerts:
          - exp_labels:
              { severity: critical, job: highwater, instance: 'a:9644', logdirectory: '/data' }
            exp_annotations:
              summary: /data on a:9644 has 4% free.
              runbook_url: docs/operations/runbook.md#highwaterdiskalmostfull

  - interval: 1m
    input_series:
      - series: highwater_log_damaged_ranges{job="highwater", instance="a:9644", topic="orders", partition="0"}
        values: _x10 1 1 stale _x17 1x60
    alert_rule_test:
      - { alertname: HighwaterDamagedLog, eval_time: 11m, exp_alerts: [] }
      - alertname: HighwaterDamagedLog
        eval_time: 36m
        exp_alerts:
          - exp_labels:
              {
                severity: critical,
                job: highwater,
                instance: 'a:9644',
                topic: orders,
                partition: '0',
              }
            exp_annotations:
              summary: orders-0 on a:9644 is damaged and not repaired.
              runbook_url: docs/operations/runbook.md#highwaterdamagedlog

  - interval: 1m
    input_series:
      - series: highwater_log_uncleanable{job="highwater", instance="a:9644", topic="orders", partition="0"}
        values: _x30 1x60
    alert_rule_test:
      - { alertname: HighwaterUncleanablePartition, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterUncleanablePartition
        eval_time: 61m
        exp_alerts:
          - exp_labels:
              {
                severity: warning,
                job: highwater,
                instance: 'a:9644',
                topic: orders,
                partition: '0',
              }
            exp_annotations:
              summary: orders-0 on a:9644 cannot be compacted.
              runbook_url: docs/operations/runbook.md#highwateruncleanablepartition

  - interval: 1m
    input_series:
      - series: highwater_event_loop_busy_seconds_total{job="highwater", instance="a:9644"}
        values: 0+48x29 1449+57x60
    alert_rule_test:
      - { alertname: HighwaterEventLoopBusy, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterEventLoopBusy
        eval_time: 46m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, instance: 'a:9644' }
            exp_annotations:
              summary: The event loop of a:9644 is busy 95% of the time.
              runbook_url: docs/operations/runbook.md#highwatereventloopbusy

  - interval: 1m
    input_series:
      - series: process_open_fds{job="highwater", instance="a:9644"}
        values: 700x29 900x60
      - series: process_max_fds{job="highwater", instance="a:9644"}
        values: 1000x90
    alert_rule_test:
      - { alertname: HighwaterTooManyOpenFiles, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterTooManyOpenFiles
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, instance: 'a:9644' }
            exp_annotations:
              summary: a:9644 uses 90% of its file descriptors.
              runbook_url: docs/operations/runbook.md#highwatertoomanyopenfiles

  - interval: 1m
    input_series:
      - series: highwater_tls_certificate_expiry_timestamp_seconds{job="highwater", instance="a:9644", subject="CN=a"}
        values: 1211400x90
    alert_rule_test:
      - { alertname: HighwaterCertificateExpiring, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterCertificateExpiring
        eval_time: 42m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, instance: 'a:9644', subject: 'CN=a' }
            exp_annotations:
              summary: The certificate CN=a on a:9644 expires within 14 days, or has expired.
              runbook_url: docs/operations/runbook.md#highwatercertificateexpiring

  - interval: 1m
    input_series:
      - series: highwater_tls_reload_refused{job="highwater", instance="a:9644", listener="SSL"}
        values: 0x29 1x60
    alert_rule_test:
      - { alertname: HighwaterCertificateRefused, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterCertificateRefused
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, instance: 'a:9644', listener: SSL }
            exp_annotations:
              summary: The listener SSL on a:9644 refuses its new certificates.
              runbook_url: docs/operations/runbook.md#highwatercertificaterefused

  - interval: 1m
    input_series:
      - series: kafka_consumergroup_lag{job="highwater", instance="a:9644", consumergroup="billing", topic="orders", partition="0"}
        values: 5000x29 5100+100x7 stale
      - series: kafka_consumergroup_lag{job="highwater", instance="b:9644", consumergroup="billing", topic="orders", partition="0"}
        values: _x39 6000+100x50
      - series: kafka_consumergroup_lag{job="highwater", instance="a:9644", consumergroup="small", topic="orders", partition="0"}
        values: 0+10x90
      - series: kafka_consumergroup_lag{job="highwater", instance="a:9644", consumergroup="mails.delayed", topic="mails.delayed", partition="14"}
        values: 5000+100x90
      - series: kafka_consumergroup_lag{job="highwater", instance="a:9644", consumergroup="shop:outbox:events", topic="shop", partition="0"}
        values: 5000+100x90
    alert_rule_test:
      - { alertname: HighwaterLagGrowing, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterLagGrowing
        eval_time: 46m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, consumergroup: billing, topic: orders }
            exp_annotations:
              summary: The group billing is 6700 records behind in orders, and falls further back.
              runbook_url: docs/operations/runbook.md#highwaterlaggrowing

  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_partitionswithlatetransactionscount{job="highwater", instance="a:9644"}
        values: 0x29 2x60
    alert_rule_test:
      - { alertname: HighwaterStuckTransaction, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterStuckTransaction
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, instance: 'a:9644' }
            exp_annotations:
              summary: 2 partitions on a:9644 have a transaction that should have timed out.
              runbook_url: docs/operations/runbook.md#highwaterstucktransaction

  - interval: 1m
    input_series:
      - series: highwater_share_backlog{job="highwater", instance="a:9644", group="jobs", topic="orders", partition="0"}
        values: 5000x29 5100+100x60
      - series: highwater_share_backlog{job="highwater", instance="a:9644", group="small", topic="orders", partition="0"}
        values: 0+10x90
    alert_rule_test:
      - { alertname: HighwaterBacklogGrowing, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterBacklogGrowing
        eval_time: 46m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, group: jobs, topic: orders }
            exp_annotations:
              summary: The queue jobs has a backlog of 6700 records in orders, and it grows.
              runbook_url: docs/operations/runbook.md#highwaterbackloggrowing

  - interval: 1m
    input_series:
      - series: highwater_queue_dead_letters{job="highwater", instance="a:9644", queue="mails", partition="0"}
        values: 0x9 9x19 0x20
    alert_rule_test:
      - { alertname: HighwaterDeadLetters, eval_time: 9m, exp_alerts: [] }
      - alertname: HighwaterDeadLetters
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, queue: mails }
            exp_annotations:
              summary: The job queue mails has 9 dead letters.
              runbook_url: docs/operations/runbook.md#highwaterdeadletters
      - { alertname: HighwaterDeadLetters, eval_time: 35m, exp_alerts: [] }

  # One outbox is stuck for a while, one keeps up, and an inbox fails.
  - interval: 1m
    input_series:
      - series: highwater_store_oldest_wait_seconds{job="highwater", instance="a:9644", store="billing", kind="outbox", name="events"}
        values: 0+60x20 0x10
      - series: highwater_store_oldest_wait_seconds{job="highwater", instance="a:9644", store="billing", kind="outbox", name="mails"}
        values: 30x30
      - series: highwater_store_failing_seconds{job="highwater", instance="a:9644", store="billing", kind="inbox", name="usage"}
        values: _x22 900x8
    alert_rule_test:
      - { alertname: HighwaterStoreOverdue, eval_time: 12m, exp_alerts: [] }
      - alertname: HighwaterStoreOverdue
        eval_time: 15m
        exp_alerts:
          - exp_labels:
              { severity: warning, job: highwater, store: billing, kind: outbox, name: events }
            exp_annotations:
              summary: The store billing is 15m 0s behind with its outbox events.
              runbook_url: docs/operations/runbook.md#highwaterstoreoverdue
      - alertname: HighwaterStoreOverdue
        eval_time: 28m
        exp_alerts:
          - exp_labels:
              { severity: warning, job: highwater, store: billing, kind: inbox, name: usage }
            exp_annotations:
              summary: The store billing is 15m 0s behind with its inbox usage.
              runbook_url: docs/operations/runbook.md#highwaterstoreoverdue

  # A deploy, then a stop during which the leader changes, and then the machine runs again.
  - interval: 1m
    input_series:
      - series: highwater_state_machine_stopped_offset{job="highwater", instance="a:9644", log="shop", code="OUTDATED"}
        values: 7 7 stale
      - series: highwater_state_machine_stopped_offset{job="highwater", instance="a:9644", log="shop", code="FAILED"}
        values: _x10 12345678x7 stale
      - series: highwater_state_machine_stopped_offset{job="highwater", instance="b:9644", log="shop", code="FAILED"}
        values: _x19 12345678x5 stale
    alert_rule_test:
      - { alertname: HighwaterStateMachineStopped, eval_time: 3m, exp_alerts: [] }
      - { alertname: HighwaterStateMachineStopped, eval_time: 4m, exp_alerts: [] }
      - alertname: HighwaterStateMachineStopped
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, job: highwater, log: shop, code: FAILED }
            exp_annotations:
              summary: The state machine of the log shop has stopped at offset 12345678 with FAILED.
              runbook_url: docs/operations/runbook.md#highwaterstatemachinestopped
      - { alertname: HighwaterStateMachineStopped, eval_time: 28m, exp_alerts: [] }

  - interval: 1m
    input_series:
      - series: highwater_share_dead_letters_failing{job="highwater", instance="a:9644", group="jobs", topic="orders", partition="0"}
        values: _x10 1 stale _x18 1x30
    alert_rule_test:
      - { alertname: HighwaterDeadLettersFailing, eval_time: 13m, exp_alerts: [] }
      - alertname: HighwaterDeadLettersFailing
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater, group: jobs, topic: orders }
            exp_annotations:
              summary: The queue jobs cannot write its dead letters from orders.
              runbook_url: docs/operations/runbook.md#highwaterdeadlettersfailing

  - interval: 1m
    input_series:
      - series: highwater_backup_age_seconds{job="highwater", instance="a:9644"}
        values: 8x29 60+60x60
    alert_rule_test:
      - { alertname: HighwaterBackupOld, eval_time: 34m, exp_alerts: [] }
      - alertname: HighwaterBackupOld
        eval_time: 37m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater }
            exp_annotations:
              summary: 'The backup is 8m 0s old.'
              runbook_url: docs/operations/runbook.md#highwaterbackupold

  # The archiver fixes damage at minute 10. At minute 30 the archive is emptied.
  - interval: 1m
    input_series:
      - series: highwater_backup_restorable{job="highwater", instance="a:9644"}
        values: 1x9 0x1 1x17 0x30
    alert_rule_test:
      - { alertname: HighwaterBackupNotRestorable, eval_time: 11m, exp_alerts: [] }
      - alertname: HighwaterBackupNotRestorable
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater }
            exp_annotations:
              summary: 'The backup has no point that is known to be restorable.'
              runbook_url: docs/operations/runbook.md#highwaterbackupnotrestorable

  # The backup is off until minute 10. At minute 20, b takes over from a; at minute 30 it dies too.
  - interval: 1m
    input_series:
      - series: highwater_backup_enabled{job="highwater", instance="c:9644"}
        values: 0x9 1x80
      - series: highwater_backup_archiver{job="highwater", instance="c:9644"}
        values: 0x90
      - series: highwater_backup_archiver{job="highwater", instance="a:9644"}
        values: 0x9 1x9 stale
      - series: highwater_backup_archiver{job="highwater", instance="b:9644"}
        values: 0x20 1x8 stale
    alert_rule_test:
      - { alertname: HighwaterBackupNoArchiver, eval_time: 9m, exp_alerts: [] }
      - { alertname: HighwaterBackupNoArchiver, eval_time: 27m, exp_alerts: [] }
      - { alertname: HighwaterBackupNoArchiver, eval_time: 34m, exp_alerts: [] }
      - alertname: HighwaterBackupNoArchiver
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater }
            exp_annotations:
              summary: 'The backup is on, but no broker archives.'
              runbook_url: docs/operations/runbook.md#highwaterbackupnoarchiver

  # The archiver stops at minute 40, and the alert stays.
  - interval: 1m
    input_series:
      - series: highwater_backup_gaps{job="highwater", instance="a:9644"}
        values: 0x29 2x9 stale
    alert_rule_test:
      - { alertname: HighwaterBackupGap, eval_time: 29m, exp_alerts: [] }
      - alertname: HighwaterBackupGap
        eval_time: 42m
        exp_alerts:
          - exp_labels: { severity: warning, job: highwater }
            exp_annotations:
              summary: 'The backup has 2 gaps: records were deleted or damaged before they were archived.'
              runbook_url: docs/operations/runbook.md#highwaterbackupgap

  - interval: 1m
    input_series:
      - series: highwater_backup_forked{job="highwater", instance="a:9644"}
        values: 0x9 1x9
    alert_rule_test:
      - { alertname: HighwaterBackupForked, eval_time: 9m, exp_alerts: [] }
      - alertname: HighwaterBackupForked
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: critical, job: highwater }
            exp_annotations:
              summary: 'The cluster has lost history that its backup holds, and has begun another archive.'
              runbook_url: docs/operations/runbook.md#highwaterbackupforked

  - interval: 1m
    input_series:
      - series: highwater_saturation_ratio{job="highwater", instance="a:9644", resource="memory-produce"}
        values: 0.1x29 0.9x60
      - series: highwater_saturation_ratio{job="highwater", instance="a:9644", resource="cpu"}
        values: 0.1x90
    alert_rule_test:
      - { alertname: HighwaterSaturated, eval_time: 39m, exp_alerts: [] }
      - alertname: HighwaterSaturated
        eval_time: 41m
        exp_alerts:
          - exp_labels:
              { severity: warning, job: highwater, instance: 'a:9644', resource: memory-produce }
            exp_annotations:
              summary: Clients of a:9644 wait for memory-produce.
              runbook_url: docs/operations/runbook.md#highwatersaturated
