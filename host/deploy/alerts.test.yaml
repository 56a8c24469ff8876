# promtool test rules host/deploy/alerts.test.yaml
rule_files: [chart/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster is left alone, also while it elects once
    interval: 1m
    input_series:
      - { series: 'metalraft_raft_role{job="m", instance="a", role="LEADER"}', values: "1x10 0x20" }
      - { series: 'metalraft_raft_role{job="m", instance="b", role="LEADER"}', values: "0x10 1x20" }
      # Restarted twice: once with another leader by then, once with the same.
      - { series: 'metalraft_raft_term{job="m", instance="a"}', values: "1x5 0x1 2x3 0x1 2x17" }
      - { series: 'metalraft_raft_leader_changes_total{job="m", instance="a"}', values: "1x5 0x1 1x3 0x1 1x17" }
      - { series: 'metalraft_raft_follower_silence_seconds{job="m", instance="a", member="2"}', values: "0.1x30" }
      - { series: 'metalraft_disk_bytes{job="m", instance="a", kind="free"}', values: "50x30" }
      - { series: 'metalraft_disk_bytes{job="m", instance="a", kind="size"}', values: "100x30" }
    alert_rule_test:
      - { eval_time: 12m, alertname: MetalraftNoLeader, exp_alerts: [] }
      - { eval_time: 12m, alertname: MetalraftManyElections, exp_alerts: [] }
      - { eval_time: 12m, alertname: MetalraftMemberSilent, exp_alerts: [] }
      - { eval_time: 12m, alertname: MetalraftDiskNearlyFull, exp_alerts: [] }
  - name: nobody leads
    interval: 1m
    input_series:
      - { series: 'metalraft_raft_role{job="m", instance="a", role="LEADER"}', values: "0x10" }
      - { series: 'metalraft_raft_role{job="m", instance="b", role="LEADER"}', values: "0x10" }
    alert_rule_test:
      - eval_time: 5m
        alertname: MetalraftNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: m }
            exp_annotations: { summary: "No node of m leads, so it takes no writes." }
  - name: all nodes are down
    interval: 1m
    input_series:
      - { series: 'up{job="my-metalraft", instance="a"}', values: "1x5 0x10" }
      - { series: 'up{job="my-metalraft", instance="b"}', values: "0x15" }
    alert_rule_test:
      - { eval_time: 5m, alertname: MetalraftDown, exp_alerts: [] }
      - eval_time: 10m
        alertname: MetalraftDown
        exp_alerts:
          - exp_labels: { severity: critical, job: my-metalraft }
            exp_annotations: { summary: No node of my-metalraft answers Prometheus. }
  - name: all pods vanish
    interval: 1m
    input_series:
      - { series: 'up{job="my-metalraft", instance="a"}', values: "1x5 stale" }
      - { series: 'up{job="my-metalraft", instance="b"}', values: "1x10 stale" }
    alert_rule_test:
      - { eval_time: 9m, alertname: MetalraftDown, exp_alerts: [] }
      - eval_time: 60m
        alertname: MetalraftDown
        exp_alerts:
          - exp_labels: { severity: critical, job: my-metalraft }
            exp_annotations: { summary: No node of my-metalraft answers Prometheus. }
  - name: the store nears its quota
    interval: 1m
    input_series:
      - { series: 'metalraft_store_used_bytes{job="m", instance="a"}', values: "70x15 90x15" }
      - { series: 'metalraft_store_quota_bytes{job="m", instance="a"}', values: "100x31" }
    alert_rule_test:
      - { eval_time: 15m, alertname: MetalraftQuotaNearlyReached, exp_alerts: [] }
      - eval_time: 30m
        alertname: MetalraftQuotaNearlyReached
        exp_alerts:
          - exp_labels: { severity: warning, job: m }
            exp_annotations: { summary: The store of m has used 90% of its quota. }
  - name: one backup succeeds, one fails after a success, one has never succeeded
    interval: 1m
    input_series:
      - { series: 'kube_cronjob_status_last_schedule_time{cronjob="a-metalraft-backup"}', values: "200x60" }
      - { series: 'kube_cronjob_status_last_successful_time{cronjob="a-metalraft-backup"}', values: "100x5 210x55" }
      - { series: 'kube_cronjob_status_last_schedule_time{cronjob="b-metalraft-backup"}', values: "200x60" }
      - { series: 'kube_cronjob_status_last_successful_time{cronjob="b-metalraft-backup"}', values: "100x60" }
      - { series: 'kube_cronjob_status_last_schedule_time{cronjob="c-metalraft-backup"}', values: "200x60" }
    alert_rule_test:
      - eval_time: 40m
        alertname: MetalraftBackupFailed
        exp_alerts:
          - exp_labels: { severity: warning, cronjob: b-metalraft-backup }
            exp_annotations: { summary: The last run of b-metalraft-backup has made no backup. }
          - exp_labels: { severity: warning, cronjob: c-metalraft-backup }
            exp_annotations: { summary: The last run of c-metalraft-backup has made no backup. }
  - name: a follower is down, and lags
    interval: 1m
    input_series:
      - { series: 'metalraft_raft_follower_silence_seconds{job="m", instance="a", member="3"}', values: "0+60x10" }
      - { series: 'metalraft_raft_follower_lag_entries{job="m", instance="a", member="3"}', values: "20000x10" }
    alert_rule_test:
      - eval_time: 5m
        alertname: MetalraftMemberSilent
        exp_alerts:
          - exp_labels: { severity: warning, job: m, instance: a, member: "3" }
            exp_annotations: { summary: "Node 3 has not answered its leader for 5m 0s." }
      - eval_time: 6m
        alertname: MetalraftMemberLags
        exp_alerts:
          - exp_labels: { severity: warning, job: m, instance: a, member: "3" }
            exp_annotations: { summary: "Node 3 lacks 20000 entries." }
  - name: elections again and again
    interval: 1m
    input_series:
      - { series: 'metalraft_raft_term{job="m", instance="a"}', values: "1+1x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: MetalraftManyElections
        exp_alerts:
          - exp_labels: { severity: warning, job: m }
            exp_annotations: { summary: "m has held 15 elections within 15 minutes." }
  - name: a release and its rollback move the lead at every restart, of three members and of four
    interval: 1m
    input_series:
      - { series: 'metalraft_raft_term{job="three", instance="a"}', values: "1+1x6 7x10" }
      - { series: 'metalraft_raft_term{job="four", instance="a"}', values: "1+1x8 9x10" }
      - { series: 'metalraft_raft_term{job="four", instance="b"}', values: "1+1x8 9x10" }
      - { series: 'metalraft_raft_term{job="four", instance="c"}', values: "1+1x8 9x10" }
      - { series: 'metalraft_raft_term{job="four", instance="d"}', values: "1+1x7 stale" }
    alert_rule_test:
      - { eval_time: 10m, alertname: MetalraftManyElections, exp_alerts: [] }
  - name: a certificate with 20 days left is renewed, and one with 29 days is left alone
    interval: 1m
    input_series:
      - series: 'metalraft_certificate_expiry_timestamp_seconds{job="m", instance="a", port="raft"}'
        values: "1728000x10 31536000x10"
      - series: 'metalraft_certificate_expiry_timestamp_seconds{job="m", instance="a", port="http"}'
        values: "2505600x20"
    alert_rule_test:
      - eval_time: 8m
        alertname: MetalraftCertificateExpiring
        exp_alerts:
          - exp_labels: { severity: warning, job: m, instance: a, port: raft }
            exp_annotations: { summary: "The raft certificate of a expires within three weeks, or has expired." }
      - { eval_time: 15m, alertname: MetalraftCertificateExpiring, exp_alerts: [] }
  - name: a disk that hangs, is slow, and is nearly full
    interval: 1m
    input_series:
      - { series: 'metalraft_disk_hangs{job="m", instance="a"}', values: "1x30" }
      - { series: 'metalraft_disk_bytes{job="m", instance="a", kind="free"}', values: "5x30" }
      - { series: 'metalraft_disk_bytes{job="m", instance="a", kind="size"}', values: "100x30" }
      - { series: 'metalraft_wal_sync_duration_seconds_bucket{job="m", instance="a", le="0.1"}', values: "0x30" }
      - { series: 'metalraft_wal_sync_duration_seconds_bucket{job="m", instance="a", le="0.5"}', values: "0+60x30" }
      - { series: 'metalraft_wal_sync_duration_seconds_bucket{job="m", instance="a", le="+Inf"}', values: "0+60x30" }
    alert_rule_test:
      - eval_time: 2m
        alertname: MetalraftDiskHangs
        exp_alerts:
          - exp_labels: { severity: critical, job: m, instance: a }
            exp_annotations: { summary: "The disk of a takes writes and makes none durable." }
      - eval_time: 10m
        alertname: MetalraftDiskNearlyFull
        exp_alerts:
          - exp_labels: { severity: critical, job: m, instance: a }
            exp_annotations: { summary: "The disk of a has 5% left." }
      - eval_time: 20m
        alertname: MetalraftSlowDisk
        exp_alerts:
          - exp_labels: { severity: warning, job: m, instance: a }
            exp_annotations: { summary: "One sync in a hundred takes the disk of a more than 496ms." }
  - name: damage, repairs, and states that differ
    interval: 1m
    input_series:
      - { series: 'metalraft_disk_damaged{job="m", instance="a"}', values: "1x90" }
      - { series: 'metalraft_entries_lost{job="m", instance="a"}', values: "1x90" }
      - { series: 'metalraft_disk_repairs_total{job="m", instance="b"}', values: "1x90" }
      - { series: 'metalraft_corrupt{job="m", instance="b"}', values: "1x90" }
    alert_rule_test:
      - eval_time: 3m
        alertname: MetalraftDiskDamaged
        exp_alerts:
          - exp_labels: { severity: critical, job: m, instance: a }
            exp_annotations: { summary: "The disk of a is damaged, and has not been repaired." }
      - eval_time: 3m
        alertname: MetalraftDiskRepaired
        exp_alerts:
          - exp_labels: { severity: warning, job: m, instance: b }
            exp_annotations: { summary: "The disk of b was damaged and is repaired. It may be failing." }
      - eval_time: 70m
        alertname: MetalraftDiskRepaired
        exp_alerts: []
      - eval_time: 1m
        alertname: MetalraftEntriesLost
        exp_alerts:
          - exp_labels: { severity: critical, job: m }
            exp_annotations: { summary: "No member of m has a copy of some entries. See the event entries-lost." }
      - eval_time: 1m
        alertname: MetalraftCorrupt
        exp_alerts:
          - exp_labels: { severity: critical, job: m }
            exp_annotations: { summary: "The states of the members of m differ. See the event corrupt." }
  - name: requests are refused
    interval: 1m
    input_series:
      - { series: 'metalraft_http_refusals_total{job="m", instance="a", reason="no leader"}', values: "0+60x30" }
      - { series: 'metalraft_http_refusals_total{job="m", instance="a", reason="not found"}', values: "0+60x30" }
    alert_rule_test:
      - eval_time: 15m
        alertname: MetalraftRequestsRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: m, reason: no leader }
            exp_annotations: { summary: "m refuses 1 requests a second: no leader." }
  - name: a deployment with a short stall and a quick correction is left alone
    interval: 1m
    input_series:
      - { series: 'metalraft_ready{job="m", instance="a"}', values: "1x2 0x3 1x70" }
      - { series: 'metalraft_standing{job="m", instance="a", standing="stalled"}', values: "0x5 1 0x70" }
      - { series: 'metalraft_standing{job="m", instance="a", standing="sound"}', values: "1x5 0 1x70" }
      - { series: 'metalraft_members_differ{job="m", instance="a"}', values: "0x70" }
      - { series: 'metalraft_release_active{job="m", instance="a"}', values: "0x20 1x50" }
      - { series: 'metalraft_handler_skipped{job="m", instance="a", kind="command", name="pay"}', values: "1x40 0x30" }
    alert_rule_test:
      - { eval_time: 6m, alertname: MetalraftMemberNotReady, exp_alerts: [] }
      - { eval_time: 6m, alertname: MetalraftHandlerStalled, exp_alerts: [] }
      - { eval_time: 6m, alertname: MetalraftMembersDiffer, exp_alerts: [] }
      - { eval_time: 20m, alertname: MetalraftReleaseNotActive, exp_alerts: [] }
      - { eval_time: 40m, alertname: MetalraftHandlerSkipped, exp_alerts: [] }
      - { eval_time: 65m, alertname: MetalraftHandlerSkipped, exp_alerts: [] }
  - name: a handler stalls on one replica, and members differ
    interval: 1m
    input_series:
      - { series: 'metalraft_ready{job="m", instance="a"}', values: "1x10" }
      - { series: 'metalraft_ready{job="m", instance="b"}', values: "0x10" }
      - { series: 'metalraft_standing{job="m", instance="b", standing="stalled"}', values: "1x10" }
      - { series: 'metalraft_members_differ{job="m", instance="a"}', values: "1x10" }
      - { series: 'metalraft_members_differ{job="m", instance="b"}', values: "0x10" }
    alert_rule_test:
      - eval_time: 6m
        alertname: MetalraftMemberNotReady
        exp_alerts:
          - exp_labels: { severity: warning, job: m, instance: b }
            exp_annotations: { summary: "The member at b is not ready. Its /readyz says why." }
      - eval_time: 2m
        alertname: MetalraftHandlerStalled
        exp_alerts:
          - exp_labels: { severity: critical, job: m, instance: b, standing: stalled }
            exp_annotations: { summary: "A handler does not finish on b. See the notice handler-stalled." }
      - eval_time: 1m
        alertname: MetalraftMembersDiffer
        exp_alerts:
          - exp_labels: { severity: critical, job: m }
            exp_annotations:
              summary: The members of m have computed different results. See the notices programs-differ and corrupt.
  - name: the receiver of one outbox is down, and another refuses only some items
    interval: 1m
    input_series:
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="mail"}', values: "0+1x30" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="mail"}', values: "7x30" }
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="hooks"}', values: "0+1x30" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="hooks"}', values: "0+1x30" }
    alert_rule_test:
      - eval_time: 25m
        alertname: MetalraftOutboxFailing
        exp_alerts:
          - exp_labels: { severity: warning, job: m, name: mail }
            exp_annotations: { summary: "Every send of the outbox mail of m fails." }
  - name: a quiet outbox fails at minute 10, and its alert fires without a gap until the success at minute 120
    interval: 1m
    input_series:
      # One failure, and then a long pause; or the operator has dropped the message.
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="pause"}', values: "0x9 1x140" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="pause"}', values: "3x119 4x30" }
      # The former leader keeps its counts, and is unreachable for a while before and after the success.
      - {
          series: 'metalraft_outbox_failed_total{job="m", instance="a", name="election"}',
          values: "0x9 5x40 _x20 5x50 _x10 5x20",
        }
      - {
          series: 'metalraft_outbox_sent_total{job="m", instance="a", name="election"}',
          values: "3x50 _x20 3x50 _x10 3x20",
        }
      - { series: 'metalraft_outbox_failed_total{job="m", instance="b", name="election"}', values: "0x150" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="b", name="election"}', values: "0x119 1x30" }
      # The only member is gone. Its replacement sends before its first scrape.
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="replaced"}', values: "0x9 5x80 stale" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="replaced"}', values: "3x90 stale" }
      - { series: 'metalraft_outbox_failed_total{job="m", instance="b", name="replaced"}', values: "_x120 0x30" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="b", name="replaced"}', values: "_x120 1x30" }
      # A restart changes nothing; another one is followed by as many successes as there were before it.
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="restart"}', values: "0x9 5x30 0x110" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="restart"}', values: "3x40 0x78 1x30" }
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="corrected"}', values: "0x9 5x109 0x30" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="corrected"}', values: "1x150" }
      # This outbox is removed at minute 60, and another recovers in time.
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="removed"}', values: "0x9 5x49 stale" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="removed"}', values: "3x59 stale" }
      - { series: 'metalraft_outbox_failed_total{job="m", instance="a", name="brief"}', values: "0x9 5x140" }
      - { series: 'metalraft_outbox_sent_total{job="m", instance="a", name="brief"}', values: "3x24 4x125" }
    promql_expr_test:
      - expr: count_values("minutes", count_over_time(ALERTS{alertstate="firing", name!="removed"}[3h]))
        eval_time: 150m
        exp_samples: [{ labels: '{minutes="90"}', value: 5 }]
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [{ labels: "{}", value: 6 }] }
      - { expr: ALERTS, eval_time: 120m, exp_samples: [] }
  - name: one outbox stays stuck under the next leader, and another recovers
    interval: 1m
    input_series:
      - { series: 'metalraft_outbox_stuck{job="m", instance="a", name="mail"}', values: "1x5 0x9" }
      - { series: 'metalraft_outbox_stuck{job="m", instance="b", name="mail"}', values: "0x5 1x9" }
      - { series: 'metalraft_outbox_stuck{job="m", instance="a", name="hooks"}', values: "1x3 0x11" }
    alert_rule_test:
      - { eval_time: 3m, alertname: MetalraftOutboxStuck, exp_alerts: [] }
      - eval_time: 11m
        alertname: MetalraftOutboxStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: m, name: mail }
            exp_annotations: { summary: "The outbox mail of m is stuck. The leader's notices say why." }
  - name: the idempotency keys fill up, and expire
    interval: 1m
    input_series:
      - { series: 'metalraft_idempotency_key_bytes{job="m", instance="a"}', values: "70x4 90x4 10x4" }
      - { series: 'metalraft_idempotency_key_limit_bytes{job="m", instance="a"}', values: "100x14" }
    alert_rule_test:
      - { eval_time: 4m, alertname: MetalraftKeysNearlyFull, exp_alerts: [] }
      - eval_time: 7m
        alertname: MetalraftKeysNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, job: m }
            exp_annotations: { summary: The idempotency keys of m use 90% of their memory. }
      - { eval_time: 11m, alertname: MetalraftKeysNearlyFull, exp_alerts: [] }
  - name: a correction reaches only one replica, so a handler stays turned off
    interval: 1m
    input_series:
      - { series: 'metalraft_release_active{job="m", instance="a"}', values: "0x70" }
      - { series: 'metalraft_release_active{job="m", instance="b"}', values: "1x70" }
      - { series: 'metalraft_handler_skipped{job="m", instance="a", kind="command", name="pay"}', values: "1x70" }
      - { series: 'metalraft_handler_skipped{job="m", instance="b", kind="command", name="pay"}', values: "1x70" }
      - { series: 'metalraft_handler_skipped{job="m", instance="b", kind="query", name="search"}', values: "0x70" }
    alert_rule_test:
      - eval_time: 31m
        alertname: MetalraftReleaseNotActive
        exp_alerts:
          - exp_labels: { severity: warning, job: m }
            exp_annotations:
              summary: A release of m is not active, or a member is still starting. See metalraft status.
      - eval_time: 61m
        alertname: MetalraftHandlerSkipped
        exp_alerts:
          - exp_labels: { severity: warning, job: m, kind: command, name: pay }
            exp_annotations: { summary: "METALRAFT_SKIP still turns off the command handler pay of m." }
  - name: an empty member founds a second cluster, and another job is restored from a backup
    interval: 1m
    input_series:
      - { series: 'metalraft_cluster_identity{job="m", instance="a", identity="1"}', values: "1x2 stale" }
      - { series: 'metalraft_cluster_identity{job="m", instance="a", identity="2"}', values: "_x3 1x5" }
      - { series: 'metalraft_cluster_identity{job="m", instance="b", identity="1"}', values: "1x8" }
      - { series: 'metalraft_cluster_identity{job="n", instance="c", identity="3"}', values: "1x2 stale" }
      - { series: 'metalraft_cluster_identity{job="n", instance="c", identity="4"}', values: "_x3 1x5" }
    alert_rule_test:
      - { eval_time: 2m, alertname: MetalraftTwoClusters, exp_alerts: [] }
      - eval_time: 5m
        alertname: MetalraftTwoClusters
        exp_alerts:
          - exp_labels: { severity: critical, job: m }
            exp_annotations: { summary: "The members of m form 2 clusters. One may have started without its data." }
