# Alarms for Prometheus; docs/operate/troubleshoot.md tells what to do about each. Names are those of server/node/metrics/metrics.ts, and
# rules.test.ts beside it shows when each alarm sounds.
#
# `job` is what your scrape configuration calls the servers. Two clusters in one Prometheus need jobs of their own, or a label
# `cluster` each in that configuration, or the units of one would hide those of the other.
groups:
  - name: evenkeel
    rules:
      - alert: EvenkeelAllServersDown
        expr: sum by (job, cluster) (up{job=~"evenkeel.*"}) == 0 or absent(up{job=~"evenkeel.*"})
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "No server of {{ $labels.job }} {{ $labels.cluster }} answers, or Prometheus knows none: nothing is booked"
      - alert: EvenkeelClustersMixed
        expr: count by (job, cluster, unit) (evenkeel_unit_leader == 1) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "Several clusters are scraped as {{ $labels.job }} {{ $labels.cluster }}, and hide each other's troubles: give each a job or a label of its own"
      - alert: EvenkeelMoneyOnItsWay
        expr: max by (job, cluster, unit) (evenkeel_unit_oldest_crossing_age_seconds) > 5
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "A transfer out of unit {{ $labels.unit }} has been on its way for {{ $value | humanizeDuration }}"
      - alert: EvenkeelUnitWithoutLeader
        # Only servers with a copy say whether they lead, but every server counts its requests to every unit.
        expr: count by (job, cluster, unit) (evenkeel_unit_leader or evenkeel_unit_unanswered_requests) unless on (job, cluster, unit) evenkeel_unit_leader == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "Nobody leads unit {{ $labels.unit }}: nothing is booked there"
      - alert: EvenkeelUnitStandsStill
        expr: evenkeel_unit_standstill == 1 and evenkeel_unit_leader == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "Unit {{ $labels.unit }} has a leader, {{ $labels.instance }}, that books nothing"
      - alert: EvenkeelTimeAhead
        expr: max by (job, cluster, unit) (evenkeel_unit_time_ahead_seconds) > 2
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "What unit {{ $labels.unit }} books bears a time {{ $value | humanizeDuration }} ahead, and holds expire so much late"
      - alert: EvenkeelBooksDiffer
        expr: evenkeel_unit_books_differ == 1
        labels: { severity: page }
        annotations:
          summary: "The replica of unit {{ $labels.unit }} on {{ $labels.instance }} and its leader's hold different books"
      - alert: EvenkeelDiskFull
        expr: increase(evenkeel_requests_total{outcome="disk_full"}[5m]) > 0
        labels: { severity: page }
        annotations:
          summary: "Requests are refused, for a leader's disk is full"
      - alert: EvenkeelServerDown
        expr: up{job=~"evenkeel.*"} == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not answer: one more loss may stop units"
      - alert: EvenkeelPeerNotHeard
        expr: evenkeel_peer_heard == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not hear server {{ $labels.peer }}"
      - alert: EvenkeelReplicaBehind
        # A new copy has applied nothing until its books have arrived, for which it gets an hour.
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
          summary: "{{ $labels.instance }} and another server came to different audit logs {{ $labels.log }}"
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
          summary: "The access log of {{ $labels.instance }} fills up: archive its old files"
      - alert: EvenkeelServerAiling
        expr: evenkeel_ailing == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} gives its units away: look at its disk, load and clock"
      - alert: EvenkeelClockOff
        expr: abs(evenkeel_clock_error_seconds) > 0.25
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value }} s; at 0.5 s it leads no more"
      - alert: EvenkeelCertificateExpires
        # A server works out these times from the life of each certificate (docs/operate/security.md). Servers up to 0.2.0 give only the end.
        expr: (evenkeel_tls_certificate_warning_timestamp_seconds or evenkeel_tls_certificate_expiry_timestamp_seconds - 30 * 86400) < time()
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its CA, is overdue for renewal"
      - alert: EvenkeelCertificateLastDay
        expr: (evenkeel_tls_certificate_critical_timestamp_seconds or evenkeel_tls_certificate_expiry_timestamp_seconds - 86400) < time()
        labels: { severity: page }
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its CA, is about to end"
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
          summary: "{{ $labels.instance }} can't read the keys of {{ $labels.issuer }}, and will refuse tokens of a new key"
      - alert: EvenkeelFeedBehind
        # The feed serves this itself (tools/feed/metrics.ts), under a job whose name doesn't begin with `evenkeel`.
        expr: max by (job, cluster, feed) (evenkeel_feed_lag_seconds) > 900
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "The target of feed {{ $labels.feed }} is {{ $value | humanizeDuration }} behind the ledger"
