# Prometheus alert rules for one Highwater cluster, scraped as the job "highwater".
# docs/operations/monitoring.md says how to use them. Test: promtool test rules alerts.test.yaml
groups:
  - name: highwater-cluster
    rules:
      - alert: HighwaterNodeDown
        expr: up{job="highwater"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}.'
          runbook_url: docs/operations/runbook.md#highwaternodedown

      # Where targets are discovered, as in Kubernetes, a node that is gone has no `up` at all.
      - alert: HighwaterNoTargets
        expr: absent(up{job="highwater"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus knows no node, so no other alert can fire.'
          runbook_url: docs/operations/runbook.md#highwaternotargets

      - alert: HighwaterBrokerFenced
        expr: sum by (job) (kafka_controller_kafkacontroller_fencedbrokercount{job="highwater"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} registered brokers do not serve.'
          runbook_url: docs/operations/runbook.md#highwaterbrokerfenced

      - alert: HighwaterNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{job="highwater"}) != 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster has {{ $value }} active controllers instead of one.'
          runbook_url: docs/operations/runbook.md#highwaternoactivecontroller

      - alert: HighwaterOfflinePartitions
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job="highwater"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions have no leader.'
          runbook_url: docs/operations/runbook.md#highwaterofflinepartitions

      - alert: HighwaterTooFewInSyncReplicas
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job="highwater"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions refuse writes with acks=all.'
          runbook_url: docs/operations/runbook.md#highwatertoofewinsyncreplicas

      # Long enough for a rolling restart of a small cluster.
      - alert: HighwaterUnderReplicatedPartitions
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job="highwater"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} partitions have a replica that is out of sync.'
          runbook_url: docs/operations/runbook.md#highwaterunderreplicatedpartitions

      - alert: HighwaterUncleanElection
        expr: sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total{job="highwater"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A replica that was not in sync has become a leader. Records may be lost.'
          runbook_url: docs/operations/runbook.md#highwateruncleanelection

  - name: highwater-storage
    rules:
      - alert: HighwaterLogDirFailed
        expr: kafka_log_logmanager_logdirectoryoffline{job="highwater"} == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.logdirectory }} on {{ $labels.instance }} has failed.'
          runbook_url: docs/operations/runbook.md#highwaterlogdirfailed

      - alert: HighwaterDiskHanging
        expr: highwater_log_dir_oldest_wait_seconds{job="highwater"} > 30
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.logdirectory }} on {{ $labels.instance }} hangs. Its oldest operation has waited {{ $value | humanizeDuration }}.'
          runbook_url: docs/operations/runbook.md#highwaterdiskhanging

      - alert: HighwaterCommitsStalled
        expr: highwater_replication_commit_stall_seconds{job="highwater"} > 30
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.topic }}-{{ $labels.partition }} on {{ $labels.instance }} has committed nothing for {{ $value | humanizeDuration }}.'
          runbook_url: docs/operations/runbook.md#highwatercommitsstalled

      - alert: HighwaterReplicasAside
        expr: highwater_replication_replicas_aside{job="highwater"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }} have stepped aside for a {{ $labels.cause }} disk.'
          runbook_url: docs/operations/runbook.md#highwaterreplicasaside

      - alert: HighwaterDiskSlow
        expr: quantile_over_time(0.5, highwater_log_dir_recent_flush_seconds{job="highwater"}[5m]) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Flushes in {{ $labels.logdirectory }} on {{ $labels.instance }} take {{ $value | humanizeDuration }}.'
          runbook_url: docs/operations/runbook.md#highwaterdiskslow

      - alert: HighwaterDiskSpaceLow
        expr: highwater_log_dir_free_bytes{job="highwater"} / highwater_log_dir_total_bytes{job="highwater"} < 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.logdirectory }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free.'
          runbook_url: docs/operations/runbook.md#highwaterdiskspacelow

      - alert: HighwaterDiskAlmostFull
        expr: highwater_log_dir_free_bytes{job="highwater"} / highwater_log_dir_total_bytes{job="highwater"} < 0.05
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.logdirectory }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free.'
          runbook_url: docs/operations/runbook.md#highwaterdiskalmostfull

      # A repair from another replica usually takes seconds.
      - alert: HighwaterDamagedLog
        expr: highwater_log_damaged_ranges{job="highwater"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.topic }}-{{ $labels.partition }} on {{ $labels.instance }} is damaged and not repaired.'
          runbook_url: docs/operations/runbook.md#highwaterdamagedlog

      - alert: HighwaterUncleanablePartition
        expr: highwater_log_uncleanable{job="highwater"} > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.topic }}-{{ $labels.partition }} on {{ $labels.instance }} cannot be compacted.'
          runbook_url: docs/operations/runbook.md#highwateruncleanablepartition

  # These are quiet in a cluster without backup.url.
  - name: highwater-backup
    rules:
      # Raise the limit if backup.interval.ms is above a minute.
      - alert: HighwaterBackupOld
        expr: min by (job) (highwater_backup_age_seconds{job="highwater"}) > 300
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The backup is {{ $value | humanizeDuration }} old.'
          runbook_url: docs/operations/runbook.md#highwaterbackupold

      - alert: HighwaterBackupNotRestorable
        expr: max by (job) (highwater_backup_restorable{job="highwater"}) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The backup has no point that is known to be restorable.'
          runbook_url: docs/operations/runbook.md#highwaterbackupnotrestorable

      - alert: HighwaterBackupNoArchiver
        expr: |
          max by (job) (highwater_backup_enabled{job="highwater"}) == 1
          unless max by (job) (highwater_backup_archiver{job="highwater"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The backup is on, but no broker archives.'
          runbook_url: docs/operations/runbook.md#highwaterbackupnoarchiver

      # `max_over_time` bridges a change of the archiver.
      - alert: HighwaterBackupGap
        expr: max by (job) (max_over_time(highwater_backup_gaps{job="highwater"}[5m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The backup has {{ $value }} gaps: records were deleted or damaged before they were archived.'
          runbook_url: docs/operations/runbook.md#highwaterbackupgap

      - alert: HighwaterBackupForked
        expr: max by (job) (max_over_time(highwater_backup_forked{job="highwater"}[5m])) > 0
        labels: { severity: critical }
        annotations:
          summary: 'The cluster has lost history that its backup holds, and has begun another archive.'
          runbook_url: docs/operations/runbook.md#highwaterbackupforked

  - name: highwater-node
    rules:
      - alert: HighwaterEventLoopBusy
        expr: rate(highwater_event_loop_busy_seconds_total{job="highwater"}[5m]) > 0.9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The event loop of {{ $labels.instance }} is busy {{ $value | humanizePercentage }} of the time.'
          runbook_url: docs/operations/runbook.md#highwatereventloopbusy

      - alert: HighwaterSaturated
        expr: highwater_saturation_ratio{job="highwater"} >= 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Clients of {{ $labels.instance }} wait for {{ $labels.resource }}.'
          runbook_url: docs/operations/runbook.md#highwatersaturated

      - alert: HighwaterTooManyOpenFiles
        expr: process_open_fds{job="highwater"} / process_max_fds{job="highwater"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'
          runbook_url: docs/operations/runbook.md#highwatertoomanyopenfiles

      - alert: HighwaterCertificateExpiring
        expr: highwater_tls_certificate_expiry_timestamp_seconds{job="highwater"} - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The certificate {{ $labels.subject }} on {{ $labels.instance }} expires within 14 days, or has expired.'
          runbook_url: docs/operations/runbook.md#highwatercertificateexpiring

      - alert: HighwaterCertificateRefused
        expr: highwater_tls_reload_refused{job="highwater"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The listener {{ $labels.listener }} on {{ $labels.instance }} refuses its new certificates.'
          runbook_url: docs/operations/runbook.md#highwatercertificaterefused

  - name: highwater-clients
    rules:
      # Above 1,000 records, and higher than ten minutes ago. When a coordinator moves,
      # `max_over_time` bridges a scrape without a sample, and `max` counts two samples as one.
      # The lag of a job queue's group NAME.delayed is the jobs that wait for their time.
      # A store's group STORE:outbox:NAME reads nothing.
      - alert: HighwaterLagGrowing
        expr: |
          sum by (job, consumergroup, topic) (
            max by (job, consumergroup, topic, partition) (
              max_over_time(kafka_consumergroup_lag{job="highwater", consumergroup!~".+[.]delayed|.+:outbox:.+"}[2m])))
          > clamp_min(
            sum by (job, consumergroup, topic) (
              max by (job, consumergroup, topic, partition) (
                max_over_time(kafka_consumergroup_lag{job="highwater"}[2m] offset 10m))),
            1000)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The group {{ $labels.consumergroup }} is {{ $value }} records behind in {{ $labels.topic }}, and falls further back.'
          runbook_url: docs/operations/runbook.md#highwaterlaggrowing

      # The same for a share group.
      - alert: HighwaterBacklogGrowing
        expr: |
          sum by (job, group, topic) (
            max by (job, group, topic, partition) (
              max_over_time(highwater_share_backlog{job="highwater"}[2m])))
          > clamp_min(
            sum by (job, group, topic) (
              max by (job, group, topic, partition) (
                max_over_time(highwater_share_backlog{job="highwater"}[2m] offset 10m))),
            1000)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The queue {{ $labels.group }} has a backlog of {{ $value }} records in {{ $labels.topic }}, and it grows.'
          runbook_url: docs/operations/runbook.md#highwaterbackloggrowing

      # When a leader moves, `max_over_time` bridges a scrape without a sample.
      - alert: HighwaterDeadLetters
        expr: |
          sum by (job, queue) (
            max by (job, queue, partition) (
              max_over_time(highwater_queue_dead_letters{job="highwater"}[2m])))
          > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The job queue {{ $labels.queue }} has {{ $value }} dead letters.'
          runbook_url: docs/operations/runbook.md#highwaterdeadletters

      - alert: HighwaterDeadLettersFailing
        expr: max by (job, group, topic) (highwater_share_dead_letters_failing{job="highwater"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The queue {{ $labels.group }} cannot write its dead letters from {{ $labels.topic }}.'
          runbook_url: docs/operations/runbook.md#highwaterdeadlettersfailing

      # `max_over_time` bridges a change of the leader. `for` outlasts that, and the 30 s in which
      # the new instances of a deploy clear the stops of the old ones.
      - alert: HighwaterStateMachineStopped
        expr: max by (job, log, code) (max_over_time(highwater_state_machine_stopped_offset{job="highwater"}[2m]))
        for: 4m
        labels: { severity: critical }
        annotations:
          summary: 'The state machine of the log {{ $labels.log }} has stopped at offset {{ $value | printf "%.0f" }} with {{ $labels.code }}.'
          runbook_url: docs/operations/runbook.md#highwaterstatemachinestopped

      # An inbox that has stopped before its first record has an error, but no age.
      - alert: HighwaterStoreOverdue
        expr: max by (job, store, kind, name) (highwater_store_oldest_wait_seconds{job="highwater"} > 600 or highwater_store_failing_seconds{job="highwater"} > 600)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The store {{ $labels.store }} is {{ $value | humanizeDuration }} behind with its {{ $labels.kind }} {{ $labels.name }}.'
          runbook_url: docs/operations/runbook.md#highwaterstoreoverdue

      - alert: HighwaterStuckTransaction
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount{job="highwater"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} partitions on {{ $labels.instance }} have a transaction that should have timed out.'
          runbook_url: docs/operations/runbook.md#highwaterstucktransaction
