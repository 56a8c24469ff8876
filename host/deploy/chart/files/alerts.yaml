# Each alert has an entry in docs/reference/monitoring.md that says what to do.
groups:
  - name: metalraft
    rules:
      - alert: MetalraftNoLeader
        expr: sum by (namespace, job) (metalraft_raft_role{role="LEADER"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} leads, so it takes no writes.
      # Nodes that are all down have no metrics, so no other alert goes off. Pods that are gone are not even targets any more.
      - alert: MetalraftDown
        expr: >-
          count by (namespace, job) (last_over_time(up{job=~".*metalraft.*"}[1d]))
          unless count by (namespace, job) (up{job=~".*metalraft.*"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} answers Prometheus.
      # Identities also show two clusters that never connect to each other.
      - alert: MetalraftTwoClusters
        expr: count by (namespace, job) (count by (namespace, job, identity) (metalraft_cluster_identity)) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The members of {{ $labels.job }} form {{ $value }} clusters. One may have started without its data.
      - alert: MetalraftMemberSilent
        expr: metalraft_raft_follower_silence_seconds > 60
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.member }} has not answered its leader for {{ $value | humanizeDuration }}.
      - alert: MetalraftMemberLags
        expr: metalraft_raft_follower_lag_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.member }} lacks {{ $value }} entries.
      # Each election begins a term. A node that starts counts none, and has the term 0 until it has read its log.
      # A release and its rollback restart each member twice, and each restart may move the lead.
      - alert: MetalraftManyElections
        expr: >-
          max by (namespace, job) (changes((metalraft_raft_term > 0)[15m:15s]))
          > 2 * clamp_min(max_over_time((count by (namespace, job) (metalraft_raft_term))[15m:15s]), 3)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has held {{ $value }} elections within 15 minutes."
      - alert: MetalraftDiskHangs
        expr: metalraft_disk_hangs == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} takes writes and makes none durable.
      - alert: MetalraftDiskDamaged
        expr: metalraft_disk_damaged == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} is damaged, and has not been repaired.
      # A repair at a start has ended before the first scrape, so the counter is not seen to rise.
      - alert: MetalraftDiskRepaired
        expr: metalraft_disk_repairs_total > 0 unless metalraft_disk_repairs_total == metalraft_disk_repairs_total offset 1h
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} was damaged and is repaired. It may be failing.
      - alert: MetalraftEntriesLost
        expr: max by (namespace, job) (metalraft_entries_lost) == 1
        labels: { severity: critical }
        annotations:
          summary: No member of {{ $labels.job }} has a copy of some entries. See the event entries-lost.
      - alert: MetalraftCorrupt
        expr: max by (namespace, job) (metalraft_corrupt) == 1
        labels: { severity: critical }
        annotations:
          summary: The states of the members of {{ $labels.job }} differ. See the event corrupt.
      # Only replicas have the metrics of the next five alerts.
      - alert: MetalraftMembersDiffer
        expr: max by (namespace, job) (metalraft_members_differ) == 1
        labels: { severity: critical }
        annotations:
          summary: The members of {{ $labels.job }} have computed different results. See the notices programs-differ and corrupt.
      - alert: MetalraftMemberNotReady
        expr: metalraft_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The member at {{ $labels.instance }} is not ready. Its /readyz says why.
      - alert: MetalraftHandlerStalled
        expr: metalraft_standing{standing="stalled"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A handler does not finish on {{ $labels.instance }}. See the notice handler-stalled.
      # A rolling restart takes a while, and the first members wait for the last.
      - alert: MetalraftReleaseNotActive
        expr: min by (namespace, job) (metalraft_release_active) == 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: A release of {{ $labels.job }} is not active, or a member is still starting. See metalraft status.
      - alert: MetalraftHandlerSkipped
        expr: max by (namespace, job, kind, name) (metalraft_handler_skipped) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: METALRAFT_SKIP still turns off the {{ $labels.kind }} handler {{ $labels.name }} of {{ $labels.job }}.
      # Only replicas have this metric. cert-manager renews 30 days ahead by default, which must not fire the alert.
      - alert: MetalraftCertificateExpiring
        expr: metalraft_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.port }} certificate of {{ $labels.instance }} expires within three weeks, or has expired.
      # A failed send on any member sets this to 1, and only a successful one sets it to 0. Otherwise it keeps its value
      # while the outbox exists, so pauses, restarts and elections change nothing. A counter is compared with its value
      # at the last evaluation, because increase() misses the first sends of a new process. A count of failures that
      # has fallen reveals a restart.
      - record: metalraft:outbox_failing
        expr: >-
          0 * group by (namespace, job, name) (
            metalraft_outbox_sent_total > 0 unless (
              metalraft_outbox_sent_total == last_over_time(metalraft:outbox_sent:previous[1d])
              unless metalraft_outbox_failed_total < last_over_time(metalraft:outbox_failed:previous[1d])))
          or group by (namespace, job, name) (
            metalraft_outbox_failed_total > 0
            unless metalraft_outbox_failed_total == last_over_time(metalraft:outbox_failed:previous[1d]))
          or last_over_time(metalraft:outbox_failing[1d])
            and on (namespace, job, name) last_over_time(metalraft_outbox_failed_total[1h])
      # These two must follow the rule that reads them.
      - { record: "metalraft:outbox_sent:previous", expr: metalraft_outbox_sent_total }
      - { record: "metalraft:outbox_failed:previous", expr: metalraft_outbox_failed_total }
      - alert: MetalraftOutboxFailing
        expr: metalraft:outbox_failing == 1
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: Every send of the outbox {{ $labels.name }} of {{ $labels.job }} fails.
      - alert: MetalraftOutboxStuck
        expr: max by (namespace, job, name) (metalraft_outbox_stuck) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The outbox {{ $labels.name }} of {{ $labels.job }} is stuck. The leader's notices say why.
      - alert: MetalraftKeysNearlyFull
        expr: max by (namespace, job) (metalraft_idempotency_key_bytes / metalraft_idempotency_key_limit_bytes) > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The idempotency keys of {{ $labels.job }} use {{ $value | humanizePercentage }} of their memory.
      - alert: MetalraftSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (namespace, job, instance, le) (rate(metalraft_wal_sync_duration_seconds_bucket[5m])))
          > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: One sync in a hundred takes the disk of {{ $labels.instance }} more than {{ $value | humanizeDuration }}.
      - alert: MetalraftDiskNearlyFull
        expr: metalraft_disk_bytes{kind="free"} / ignoring (kind) metalraft_disk_bytes{kind="size"} < 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left.
      - alert: MetalraftQuotaNearlyReached
        expr: max by (namespace, job) (metalraft_store_used_bytes / metalraft_store_quota_bytes) > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The store of {{ $labels.job }} has used {{ $value | humanizePercentage }} of its quota.
      # From kube-state-metrics. The last scheduled run has not succeeded: it failed, or it cannot start.
      - alert: MetalraftBackupFailed
        expr: >-
          max by (namespace, cronjob) (kube_cronjob_status_last_schedule_time{cronjob=~".*metalraft.*-backup"})
          unless max by (namespace, cronjob) (kube_cronjob_status_last_successful_time)
          >= max by (namespace, cronjob) (kube_cronjob_status_last_schedule_time)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The last run of {{ $labels.cronjob }} has made no backup.
      - alert: MetalraftRequestsRefused
        expr: >-
          sum by (namespace, job, reason) (rate(metalraft_http_refusals_total{reason=~"no leader|busy|not ready|unreachable
          leader|outcome unknown|full"}[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} refuses {{ $value | humanize }} requests a second: {{ $labels.reason }}."
