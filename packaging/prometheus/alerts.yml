# Alert rules, each with what to do. The monitoring test checks the metric names against a running node.
groups:
  - name: tidegate
    rules:
      - alert: TidegateDown
        expr: up{job="tidegate"} == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: "Customers are waiting. Check the service manager; a restart loses nothing that was acknowledged."
      - alert: TidegateLogFailed
        expr: tidegate_log_failed == 1
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot write its log and acknowledges nothing"
          action: "Free or replace the disk, then restart: the log is read up to what was acknowledged."
      - alert: TidegateNotReady
        expr: tidegate_ready == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is not ready for traffic"
          action: "Read /v1/status: intake shows whether the node is draining, overloaded or cannot write its log."
      - alert: TidegateLedgerUnbalanced
        expr: tidegate_ledger_balanced == 0
        labels: { severity: page }
        annotations:
          summary: "tenant {{ $labels.tenant }}: offered contacts do not equal ended plus open contacts"
          action: "This is a bug in Tidegate. Keep the log, run tidegate replay on a copy and report it."
      - alert: TidegatePoisonedInput
        expr: increase(tidegate_poisoned_total[5m]) > 0
        labels: { severity: page }
        annotations:
          summary: "tenant {{ $labels.tenant }}: a decision failed; its contact needs manual routing"
          action: "Assign the contact manually, keep the log and report it."
      - alert: TidegateManualLane
        expr: tidegate_contacts_open{owner="manual"} > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "tenant {{ $labels.tenant }}: {{ $value }} contacts need manual routing"
          action: "Assign them from the console; see TidegatePoisonedInput."
      - alert: TidegateOverloaded
        expr: rate(tidegate_admission_refused_total[1m]) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is overloaded and refuses new customers of tenant {{ $labels.tenant }}"
          action: "Admitted customers and agents are served. Do not restart the node; add gateways (docs/operating/peak.md)."
      - alert: TidegateHistoryBehind
        expr: tidegate_history_lag_milliseconds > 300000
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has not written its history for five minutes, and its log is growing"
          action: "Routing is not affected until the disk is full. The node's log names the cause (docs/operating/history.md)."
      - alert: TidegateRefusing
        expr: rate(tidegate_inputs_refused_total[1m]) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} refuses inputs: {{ $labels.cause }}"
          action: "tenant_share: one tenant sends more than its share. front_full, apply_behind: the node is at its limit; shed or move tenants."
      - alert: TidegateProviderAccountFailing
        expr: tidegate_provider_accounts_failing > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} provider accounts cannot send replies or fetch messages"
          action: "Customers get no replies. Read accounts in /v1/status: each has its last error. tidegate_provider_up names them."
      - alert: TidegateCallsRefused
        expr: increase(tidegate_provider_inbound_total{what=~"refused_(source|number|login|request|offer|full|overload)"}[10m]) > 2
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.account }}: calls or logins are refused ({{ $labels.what }})"
          action: "The log and the line's last error in /v1/status name the source, the number and the remedy."
      - alert: TidegateTrunkDown
        expr: tidegate_voice_trunk_up == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.account }}: the trunk {{ $labels.trunk }} is out of service"
          action: "Outgoing calls use the next trunk, if there is one. Check the carrier, DNS and the firewall."
      - alert: TidegateMailNotFetched
        expr: tidegate_mail_fetch_age_seconds > 1800
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.account }}: no mail has been fetched for {{ $value }} s"
          action: "Run tidegate mail check -c FILE, or read the account's last error in /v1/status. The mail waits in the mailbox."
      - alert: TidegateApplyBehind
        expr: tidegate_apply_lag_entries > 10000
        for: 30s
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} entries are committed but not yet applied"
          action: "Look at tidegate_stage_microseconds{stage=\"apply\"} and at bursts of one tenant."
      - alert: TidegateLogTimeBehind
        expr: tidegate_log_time_behind_milliseconds > 250
        for: 10s
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: log time is {{ $value }} ms behind the clock"
          action: "The clock jumped, or the process was stopped; deadlines are late by the same amount."
      - alert: TidegateQueueNearLimit
        expr: tidegate_queue_length / tidegate_queue_limit > 0.8 and tidegate_queue_limit > 16
        for: 30s
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: queue {{ $labels.queue }} is {{ $value | humanizePercentage }} full"
          action: "A full queue rejects input. Find out what fills it."
      - alert: TidegateTenantNearLimit
        expr: tidegate_tenant_used / tidegate_tenant_limit > 0.8
        for: 1m
        labels: { severity: warn }
        annotations:
          summary: "tenant {{ $labels.tenant }}: {{ $labels.what }} are {{ $value | humanizePercentage }} of their limit"
          action: "Raise the tenant's limit before contacts are refused."
      - alert: TidegateWaitingNearLimit
        expr: tidegate_queue_waiting / tidegate_queue_waiting_limit > 0.8
        for: 1m
        labels: { severity: warn }
        annotations:
          summary: "tenant {{ $labels.tenant }}: queue {{ $labels.queue }} is nearly full of waiting customers"
          action: "Add agents, overflow to another queue, or raise length_max in the policy."
      - alert: TidegateSnapshotFails
        expr: increase(tidegate_snapshot_failures_total[15m]) > 0
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }} could not write a snapshot"
          action: "Nothing is lost, but a restart replays more. Check free disk space."
      - alert: TidegateDiskDamaged
        expr: tidegate_damaged_places > 0
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }} has found damage in its log or snapshots"
          action: "/v1/status names the files. Restart a node of a cluster, and the others repair it. For a single node, keep the last backup."
      - alert: TidegateEgressPanics
        expr: increase(tidegate_sink_panics_total[5m]) > 0
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: the output stage panicked and recovered"
          action: "Effects stay open and are emitted again; keep the log of the process and report it."
      - alert: TidegateNoLeader
        expr: tidegate_cluster_has_leader == 0
        for: 15s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          action: "If all nodes say so, nobody is served: bring back a majority of the nodes, or the network between them."
      - alert: TidegateVoterLost
        expr: tidegate_cluster_silent_voters > 0
        for: 1m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }} does not hear {{ $value }} voters"
          action: "Restart them before another one fails. Stopped gateways do not count."
      - alert: TidegateNodeUnfit
        expr: tidegate_cluster_unfit == 1
        for: 1m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }} is cut off or slow, and sends its clients away"
          action: "Fix its network or disk. It rejoins by itself."
      - alert: TidegateClockSkew
        expr: tidegate_cluster_clock_skew_milliseconds > 1000
        for: 5m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: another node's clock differs by {{ $value }} ms"
          action: "tidegate cluster status names the node. Fix its time synchronisation."
      - alert: TidegateLogTimeAhead
        expr: tidegate_log_time_ahead_milliseconds > 5000
        for: 1m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: log time is {{ $value }} ms ahead of the clock"
          action: "Check that the clock is right now. Opening hours, reports and retention follow it (docs/concepts/guarantees.md)."
      - alert: TidegateDiskLow
        expr: tidegate_disk_free_bytes < 2 * 1024 ^ 3 or predict_linear(tidegate_disk_free_bytes[1h], 4 * 3600) < 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is running out of disk space"
          action: "A node with a full disk acknowledges nothing. Add space, or shorten retention."
      - alert: TidegateHistoryWalGrows
        expr: tidegate_history_wal_bytes > 1024 ^ 3
        for: 10m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: the history's write-ahead log has {{ $value | humanize1024 }}B"
          action: "A program keeps a read transaction open on history.sqlite. End it."
      - alert: TidegateJobFails
        expr: increase(tidegate_job_failures_total[10m]) > 0
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: a background job has failed"
          action: "It restarts by itself. The log names the job and the cause; a panic is a bug to report."
      - alert: TidegateTokenExpires
        expr: tidegate_api_tokens_expiring > 0
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} API tokens expire within two weeks"
          action: "GET /v1/tokens shows which. Rotate each with life_s, or revoke it."
      - alert: TidegateBucketFails
        expr: increase(tidegate_storage_errors_total[10m]) > 0
        for: 15m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }} cannot move files to the object storage, or delete them there"
          action: "New files stay on the node's disk, and erased ones in the bucket. Run tidegate doctor (docs/operating/storage.md)."
      - alert: TidegateEdgeLacksShard
        expr: tidegate_edge_shard_up == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "the edge {{ $labels.instance }} reaches no ready node of shard {{ $labels.shard }}"
          action: "That shard's customers are not served here. If all edges say so, repair the shard; otherwise this edge's network."
      - alert: TidegateWebhookBehind
        expr: tidegate_webhook_lag_seconds > 900 unless tidegate_webhook_paused == 1
        for: 5m
        labels: { severity: warn }
        annotations:
          summary: "tenant {{ $labels.tenant }}: webhook {{ $labels.webhook }} has an event that has waited for {{ $value }} s"
          action: "Its receiver fails or is too slow. The webhook's status in the API has the last error."
      - alert: TidegateWebhookLosesEvents
        expr: increase(tidegate_webhook_dead_total[15m]) > 0 or increase(tidegate_webhook_gaps_total[15m]) > 0
        labels: { severity: warn }
        annotations:
          summary: "tenant {{ $labels.tenant }}: webhook {{ $labels.webhook }} has not delivered some events"
          action: "Repair the receiver and retry the dead letters. After a gap, read the missing contacts from the API."
      - alert: TidegateCertificateStale
        expr: tidegate_http_certificate_stale == 1
        for: 5m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }} cannot use its TLS files and serves an earlier certificate"
          action: "Correct the files before that certificate expires; a restart would fail. The log names the cause."
