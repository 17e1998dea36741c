# Alert rules for Prometheus. docs/operate/monitor.md says what to do about each alert, and
# docs/reference/metrics.md describes the metrics.
#
# Scrape the servers in a job whose name begins with `evenkeel`. Give each cluster its own job or its
# own `cluster` label, or the units of a healthy cluster would mask those of a failing one.
groups:
  - name: evenkeel
    rules:
      - alert: EvenkeelAllServersDown
        expr: sum by (job, cluster) (up{job=~"evenkeel.*"}) == 0 or absent(up{job=~"evenkeel.*"})
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "No server of {{ $labels.job }} {{ $labels.cluster }} answers Prometheus, or none is configured"
      - alert: EvenkeelClustersMixed
        expr: count by (job, cluster, unit) (evenkeel_unit_leader == 1) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "Several clusters are scraped as {{ $labels.job }} {{ $labels.cluster }} and mask each other's alerts: give each its own job or cluster label"
      - alert: EvenkeelArbiterSilent
        expr: evenkeel_arbiter_silent == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot use the arbiter, so the loss of a city may stop the bank"
      - alert: EvenkeelFirstCityAlone
        expr: min by (job, cluster) (evenkeel_arbiter_both unless on (instance) evenkeel_arbiter_silent == 1) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.job }} {{ $labels.cluster }} commits without its far server"
      - alert: EvenkeelMoneyOnItsWay
        expr: max by (job, cluster, unit) (evenkeel_unit_oldest_crossing_age_seconds) > 5
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "A transfer out of unit {{ $labels.unit }} has been in flight for {{ $value | humanizeDuration }}"
      - alert: EvenkeelTransfersSlow
        expr: histogram_quantile(0.99, sum by (job, cluster, le) (rate(evenkeel_request_duration_seconds_bucket{method=~"Ledger/(Create|Submit)Transfers"}[5m]))) > 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "One in a hundred transfers of {{ $labels.job }} {{ $labels.cluster }} takes more than a second"
      - alert: EvenkeelUnitWithoutLeader
        # Only servers with a replica report whether they lead, but every server reports its requests to every unit.
        expr: count by (job, cluster, unit) (evenkeel_unit_leader or evenkeel_unit_unanswered_requests) unless on (job, cluster, unit) evenkeel_unit_leader == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "Unit {{ $labels.unit }} has no leader and cannot book"
      - alert: EvenkeelUnitStandsStill
        expr: evenkeel_unit_standstill == 1 and evenkeel_unit_leader == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "Unit {{ $labels.unit }} has a leader, {{ $labels.instance }}, that cannot book"
      - alert: EvenkeelTimeAhead
        expr: max by (job, cluster, unit) (evenkeel_unit_time_ahead_seconds) > 2
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The timestamps of unit {{ $labels.unit }} are {{ $value | humanizeDuration }} ahead of the clock, so its holds expire late"
      - alert: EvenkeelBooksDiffer
        expr: evenkeel_unit_books_differ == 1
        labels: { severity: page }
        annotations:
          summary: "The replica of unit {{ $labels.unit }} on {{ $labels.instance }} differs from its leader"
      - alert: EvenkeelHistoryDiverged
        expr: evenkeel_history_diverged == 1
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} and server {{ $labels.peer }} have committed different entries; acknowledged transfers may be lost, and can be salvaged"
      - alert: EvenkeelBooksCorrupt
        expr: max_over_time(evenkeel_unit_books_corrupt[1h]) == 1
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has found its books of unit {{ $labels.unit }} corrupt and fetches them again; check its disk"
      # A repair may end between two scrapes, and a server may find damage before its first scrape.
      - alert: EvenkeelCorruptionFound
        expr: increase(evenkeel_corruptions_total[1d]) > 0 or (evenkeel_corruptions_total > 0 unless evenkeel_corruptions_total offset 1d)
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has found corruption in its {{ $labels.files }} files; check its disk"
      # With the default limits.booksCheckMs, a check begins 3.5 days after the last, and may take as long.
      - alert: EvenkeelCheckOverdue
        expr: time() - max_over_time(evenkeel_unit_checked_timestamp_seconds[1d]) > 4 * 86400
        for: 4d
        labels: { severity: ticket }
        annotations:
          summary: "The background check of unit {{ $labels.unit }} on {{ $labels.instance }} is overdue"
      - alert: EvenkeelDiskFull
        expr: increase(evenkeel_requests_total{outcome="disk_full"}[5m]) > 0
        labels: { severity: page }
        annotations:
          summary: "Requests are refused because a leader's disk is full"
      - alert: EvenkeelFillsUp
        expr: evenkeel_time_until_full_seconds < 90 * 86400
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} runs out of room ({{ $labels.resource }}) in less than 90 days"
      - alert: EvenkeelServerDown
        expr: up{job=~"evenkeel.*"} == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not answer: one more failure may stop the cluster"
      - alert: EvenkeelPeerNotHeard
        expr: evenkeel_peer_heard == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not hear server {{ $labels.peer }}"
      - alert: EvenkeelReplicaBehind
        # A new replica applies nothing until its snapshot of the books has arrived, so it gets an hour.
        expr: >-
          max by (job, cluster, unit) (evenkeel_unit_commit_index) - on (job, cluster, unit) group_right () evenkeel_unit_applied_index > 10000
          unless (evenkeel_unit_applied_index == 0 unless evenkeel_unit_applied_index offset 1h == 0)
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind in unit {{ $labels.unit }}"
      - alert: EvenkeelAuditDiffers
        expr: evenkeel_audit_differs == 1
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} and another server disagree on audit log {{ $labels.log }}"
      - alert: EvenkeelAuditBehind
        expr: evenkeel_audit_unsigned_seconds > 60 or evenkeel_audit_stopped == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has no new checkpoint of audit log {{ $labels.log }}"
      - alert: EvenkeelAccessLogFailing
        expr: evenkeel_access_log_failing == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} can't write its access log"
      - alert: EvenkeelAccessLogFillsUp
        expr: evenkeel_access_log_used_ratio > 0.75
        labels: { severity: ticket }
        annotations:
          summary: "The access log of {{ $labels.instance }} is filling up: run the backup with --access-log"
      - alert: EvenkeelSecuritySettingsDiffer
        expr: max by (job, cluster, setting) (evenkeel_security_setting_digest) != min by (job, cluster, setting) (evenkeel_security_setting_digest)
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "The servers differ in {{ $labels.setting }}: 'evenkeel status' names them"
      - alert: EvenkeelServerAiling
        expr: evenkeel_ailing == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is unhealthy and does not lead: check its disk, load and clock"
      - alert: EvenkeelClockOff
        expr: abs(evenkeel_clock_error_seconds) > 0.25
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value }} s; at 0.5 s it stops leading"
      - alert: EvenkeelClockJumped
        expr: evenkeel_clock_jump_seconds > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The clock of {{ $labels.instance }} has jumped ahead and is ignored; correct it before the server restarts"
      - alert: EvenkeelFarServerNotPromotable
        # A far server that is down, or runs an older release, reports nothing itself.
        expr: max by (job, cluster) (evenkeel_far_servers) > 0 unless on (job, cluster) evenkeel_promotable == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "No far server of {{ $labels.job }} {{ $labels.cluster }} could be promoted: 'evenkeel status' says why"
      - alert: EvenkeelFarServerBehind
        expr: min by (job, cluster) (evenkeel_promotion_loss_seconds) > 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "A promotion would lose the last {{ $value | humanizeDuration }} of writes"
      - alert: EvenkeelCertificateExpires
        # Servers derive these times from each certificate's lifetime. Servers up to 0.2.0 report only the expiry.
        expr: (evenkeel_tls_certificate_warning_timestamp_seconds or evenkeel_tls_certificate_expiry_timestamp_seconds - 30 * 86400) < time()
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its CA, is overdue for renewal"
      - alert: EvenkeelCertificateLastDay
        expr: (evenkeel_tls_certificate_critical_timestamp_seconds or evenkeel_tls_certificate_expiry_timestamp_seconds - 86400) < time()
        labels: { severity: page }
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its CA, is about to expire"
      - alert: EvenkeelCertificateFilesRefused
        expr: evenkeel_tls_files_refused == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} can't use its certificate files: {{ $labels.problem }}"
      - alert: EvenkeelTokenKeysFailing
        expr: evenkeel_token_keys_failing == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} can't read the keys of {{ $labels.issuer }}, and will refuse tokens signed with a new key"
      - alert: EvenkeelDayOverdue
        # One server reports this. The range bridges the gap when another takes over.
        expr: max by (job, cluster, ledger) (last_over_time(evenkeel_days_overdue[2m])) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "Ledger {{ $labels.ledger }} has not closed a day that has ended: repayments are refused an hour after its midnight"
      - alert: EvenkeelInstitutionUnreadable
        expr: max by (job, cluster, ledger) (last_over_time(evenkeel_institution_unreadable[2m])) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "The control records of ledger {{ $labels.ledger }} can't be read, so it can't close its days"
      - alert: EvenkeelInterestOverdue
        expr: max by (job, cluster, ledger) (last_over_time(evenkeel_days_unworked[2m])) > 0
        for: 6h
        labels: { severity: ticket }
        annotations:
          summary: "Ledger {{ $labels.ledger }} has not booked the interest of a closed day"
      - alert: EvenkeelErasurePending
        expr: evenkeel_erasures_pending > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "The files of {{ $labels.instance }} may still hold erased notes"
      - alert: EvenkeelFeedBehind
        # Feeds serve this metric themselves. Scrape them in a job whose name doesn't begin with `evenkeel`, or they count as servers.
        expr: max by (job, cluster, feed) (evenkeel_feed_lag_seconds) > 900
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "The target of feed {{ $labels.feed }} is {{ $value | humanizeDuration }} behind the ledger"
      - alert: EvenkeelWitnessRefused
        # `audit witness` serves these metrics. Scrape it as you do feeds.
        expr: evenkeel_witness_refused == 1
        labels: { severity: page }
        annotations:
          summary: "The witness {{ $labels.witness }} refuses to cosign the audit logs"
      - alert: EvenkeelWitnessOverdue
        # The ranges keep this alert up for a week after the job itself has stopped.
        expr: >
          time() - max by (job, cluster, witness) (last_over_time(evenkeel_witness_cosigned_timestamp_seconds[7d]))
          > 3 * max by (job, cluster, witness) (last_over_time(evenkeel_witness_interval_seconds[7d]))
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "The witness {{ $labels.witness }} has cosigned nothing for three intervals"
