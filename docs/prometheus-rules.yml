# Alert rules for Prometheus. docs/operate/alerts.md says what to do about each alert, and
# docs/reference/metrics.md describes the metrics. docs/operate/monitor.md says how to point each runbook_url at your copy of the manual.
#
# Scrape a cluster's servers in one job, or each in a job of its own, with names that begin with `evenkeel`.
# Give each cluster its own `cluster` label, or the units of a healthy cluster would mask those of a failing one.
groups:
  - name: evenkeel
    # Prometheus's default of a minute would delay each page by up to two minutes.
    interval: 10s
    rules:
      # One series for each server. Its label `server_group` is the same for all servers of a cluster: their common job,
      # or `evenkeel` if each has its own. The rules that compare servers group by it.
      - record: evenkeel:server
        expr: >-
          label_replace(
            count by (job, cluster, instance) (up{job=~"evenkeel.*"}) and on (job, cluster) count by (job, cluster) (up) > 1,
            "server_group", "$1", "job", "(.*)")
          or on (job, cluster, instance)
          label_replace(count by (job, cluster, instance) (up{job=~"evenkeel.*"}), "server_group", "evenkeel", "", "")
      - alert: EvenkeelAllServersDown
        expr: sum by (server_group, cluster) (up * on (job, cluster, instance) group_left (server_group) evenkeel:server) == 0 or absent(up{job=~"evenkeel.*"})
        for: 30s
        labels: { severity: page, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#allserversdown
          summary: "No server of {{ $labels.server_group }} {{ $labels.cluster }} answers Prometheus, or none is configured"
      - alert: EvenkeelClustersMixed
        expr: sum by (server_group, cluster, unit) (evenkeel_unit_leader * on (job, cluster, instance) group_left (server_group) evenkeel:server) > 1
        for: 1m
        labels: { severity: page, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#clustersmixed
          summary: "Several clusters are scraped as {{ $labels.server_group }} {{ $labels.cluster }} and mask each other's alerts: give each its own cluster label"
      - alert: EvenkeelArbiterSilent
        expr: evenkeel_arbiter_silent == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#arbitersilent
          summary: "{{ $labels.instance }} cannot use the arbiter, so the loss of a city may stop the bank"
      - alert: EvenkeelFirstCityAlone
        expr: min by (job, cluster) (evenkeel_arbiter_both unless on (instance) evenkeel_arbiter_silent == 1) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#firstcityalone
          summary: "{{ $labels.job }} {{ $labels.cluster }} commits in its first city alone, without the far server in the second city"
      - alert: EvenkeelMoneyOnItsWay
        expr: max by (job, cluster, unit) (evenkeel_unit_oldest_crossing_age_seconds) > 5
        for: 10s
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#moneyonitsway
          summary: "A transfer out of unit {{ $labels.unit }} has been in flight for {{ $value | humanizeDuration }}"
      - alert: EvenkeelTransfersSlow
        expr: histogram_quantile(0.99, sum by (job, cluster, le) (rate(evenkeel_request_duration_seconds_bucket{method=~"Ledger/(Create|Submit)Transfers"}[5m]))) > 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#transfersslow
          summary: "One in a hundred transfers of {{ $labels.job }} {{ $labels.cluster }} takes more than a second"
      - alert: EvenkeelUnitWithoutLeader
        # It is enough that one server hears a leader, so that a failed scrape of the leader pages nobody. Servers up to 0.5.0 report only
        # whether they lead.
        expr: >-
          max by (server_group, cluster, unit) (
            (evenkeel_unit_leader_known or evenkeel_unit_leader or 0 * evenkeel_unit_unanswered_requests)
            * on (job, cluster, instance) group_left (server_group) evenkeel:server) == 0
        for: 10s
        labels: { severity: page, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#unitwithoutleader
          summary: "Unit {{ $labels.unit }} has no leader and cannot book"
      - alert: EvenkeelUnitStandsStill
        # Either the leader refuses writes, or entries that it appended 20 s ago are still not committed.
        expr: >-
          (evenkeel_unit_standstill == 1
            or (evenkeel_unit_last_index > evenkeel_unit_commit_index and evenkeel_unit_last_index offset 20s > evenkeel_unit_commit_index))
          and evenkeel_unit_leader == 1
        for: 10s
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#unitstandsstill
          summary: "Unit {{ $labels.unit }} has a leader, {{ $labels.instance }}, that cannot book"
      - alert: EvenkeelTimeAhead
        expr: max by (job, cluster, unit) (evenkeel_unit_time_ahead_seconds) > 2
        for: 1m
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#timeahead
          summary: "The timestamps of unit {{ $labels.unit }} are {{ $value | humanizeDuration }} ahead of the clock, so its holds expire late"
      - alert: EvenkeelBooksDiffer
        expr: evenkeel_unit_books_differ == 1
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#booksdiffer
          summary: "The replica of unit {{ $labels.unit }} on {{ $labels.instance }} differs from its leader"
      - alert: EvenkeelHistoryDiverged
        expr: evenkeel_history_diverged == 1
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#historydiverged
          summary: "{{ $labels.instance }} and server {{ $labels.peer }} have committed different entries; acknowledged transfers may be lost, and can be salvaged"
      - alert: EvenkeelBooksCorrupt
        expr: max_over_time(evenkeel_unit_books_corrupt[1h]) == 1
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#bookscorrupt
          summary: "{{ $labels.instance }} has found its books of unit {{ $labels.unit }} corrupt and fetches them again; check its disk"
      # A repair may end between two scrapes, and a server may find damage before its first scrape.
      - alert: EvenkeelCorruptionFound
        expr: increase(evenkeel_corruptions_total[1d]) > 0 or (evenkeel_corruptions_total > 0 unless evenkeel_corruptions_total offset 1d)
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#corruptionfound
          summary: "{{ $labels.instance }} has found corruption in its {{ $labels.files }} files; check its disk"
      # With the default limits.booksCheckMs, a check begins 3.5 days after the last, and may take as long.
      - alert: EvenkeelCheckOverdue
        expr: time() - max_over_time(evenkeel_unit_checked_timestamp_seconds[1d]) > 4 * 86400
        for: 4d
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#checkoverdue
          summary: "The background check of unit {{ $labels.unit }} on {{ $labels.instance }} is overdue"
      - alert: EvenkeelDiskFull
        expr: increase(evenkeel_requests_total{outcome="disk_full"}[5m]) > 0
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#diskfull
          summary: "Requests are refused because a leader's disk is full"
      - alert: EvenkeelFillsUp
        expr: evenkeel_time_until_full_seconds < 90 * 86400
        for: 1h
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#fillsup
          summary: "{{ $labels.instance }} runs out of capacity ({{ $labels.resource }}) in less than 90 days"
      - alert: EvenkeelServerDown
        expr: up{job=~"evenkeel.*"} == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#serverdown
          summary: "{{ $labels.instance }} does not answer: one more failure may stop the cluster"
      - alert: EvenkeelPeerNotHeard
        expr: evenkeel_peer_heard == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#peernotheard
          summary: "{{ $labels.instance }} does not hear server {{ $labels.peer }}"
      - alert: EvenkeelRoundTripSlow
        # Packet loss and congestion show as a mean far above the usual median. A line that is always long is no fault.
        expr: >-
          avg_over_time(evenkeel_peer_round_trip_seconds[10m]) > 3 * quantile_over_time(0.5, evenkeel_peer_round_trip_seconds[1d]) + 0.01
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#roundtripslow
          summary: "A round trip from {{ $labels.instance }} to server {{ $labels.peer }} takes {{ $value | humanizeDuration }}"
      - alert: EvenkeelZoneDrained
        expr: max by (server_group, cluster, zone) (evenkeel_zone_drained * on (job, cluster, instance) group_left (server_group) evenkeel:server) == 1
        for: 4h
        labels: { severity: ticket, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#zonedrained
          summary: "Zone {{ $labels.zone }} has been drained for hours, and leads no unit"
      - alert: EvenkeelBackupMissing
        expr: max by (server_group, cluster) (evenkeel_last_backup_timestamp_seconds * on (job, cluster, instance) group_left (server_group) evenkeel:server) == 0
        for: 3h
        labels: { severity: ticket, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#backupmissing
          summary: "{{ $labels.server_group }} {{ $labels.cluster }} has never been backed up"
      - alert: EvenkeelBackupOverdue
        # 3 hours suit the shipped job, which runs every 15 minutes. For a rarer one, take its interval plus 2 hours: 26 for a daily job.
        expr: >-
          time() - (max by (server_group, cluster) (evenkeel_last_backup_timestamp_seconds * on (job, cluster, instance) group_left (server_group) evenkeel:server) > 0)
          > 3 * 3600
        for: 5m
        labels: { severity: ticket, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#backupoverdue
          summary: "The last backup of {{ $labels.server_group }} {{ $labels.cluster }} is {{ $value | humanizeDuration }} old"
      - alert: EvenkeelReplicaBehind
        # A new replica applies nothing until its snapshot of the books has arrived, so it gets an hour.
        expr: >-
          max by (server_group, cluster, unit) (evenkeel_unit_commit_index * on (job, cluster, instance) group_left (server_group) evenkeel:server)
          - on (server_group, cluster, unit) group_right ()
          (evenkeel_unit_applied_index * on (job, cluster, instance) group_left (server_group) evenkeel:server) > 10000
          unless ignoring (server_group) (evenkeel_unit_applied_index == 0 unless evenkeel_unit_applied_index offset 1h == 0)
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#replicabehind
          summary: "{{ $labels.instance }} is {{ $value }} entries behind in unit {{ $labels.unit }}"
      - alert: EvenkeelAuditDiffers
        expr: evenkeel_audit_differs == 1
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#auditdiffers
          summary: "{{ $labels.instance }} and another server disagree on audit log {{ $labels.log }}"
      - alert: EvenkeelAuditBehind
        expr: evenkeel_audit_unsigned_seconds > 60 or evenkeel_audit_stopped == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#auditbehind
          summary: "{{ $labels.instance }} has no new signed checkpoint of audit log {{ $labels.log }}"
      - alert: EvenkeelAccessLogFailing
        expr: evenkeel_access_log_failing == 1
        for: 1m
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#accesslogfailing
          summary: "{{ $labels.instance }} can't write its access log"
      - alert: EvenkeelAccessLogFillsUp
        expr: evenkeel_access_log_used_ratio > 0.75
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#accesslogfillsup
          summary: "The access log of {{ $labels.instance }} is filling up: run the backup with --access-log"
      - alert: EvenkeelSecuritySettingsDiffer
        expr: >-
          max by (server_group, cluster, setting) (evenkeel_security_setting_digest * on (job, cluster, instance) group_left (server_group) evenkeel:server)
          != min by (server_group, cluster, setting) (evenkeel_security_setting_digest * on (job, cluster, instance) group_left (server_group) evenkeel:server)
        for: 30m
        labels: { severity: ticket, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#securitysettingsdiffer
          summary: "The servers differ in {{ $labels.setting }}: 'evenkeel status' shows which servers"
      - alert: EvenkeelServerAiling
        expr: evenkeel_ailing == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#serverailing
          summary: >-
            {{ $labels.instance }} is unhealthy and does not lead:
            {{ with printf "evenkeel_health_problem{job=%q,instance=%q}" $labels.job $labels.instance | query }}{{ . | first | label "problem" }}
            {{- else }}check its disk, load and clock{{ end }}
      - alert: EvenkeelClockOff
        expr: abs(evenkeel_clock_error_seconds) > 0.25
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#clockoff
          summary: "The clock of {{ $labels.instance }} is off by {{ $value }} s; at 0.5 s it stops leading"
      - alert: EvenkeelClockJumped
        expr: evenkeel_clock_jump_seconds > 0
        for: 1m
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#clockjumped
          summary: "The clock of {{ $labels.instance }} has jumped ahead and is ignored; correct it before the server restarts"
      - alert: EvenkeelFarServerNotPromotable
        # A far server that is down, or runs an older release, reports nothing itself.
        expr: >-
          max by (server_group, cluster) (evenkeel_far_servers * on (job, cluster, instance) group_left (server_group) evenkeel:server) > 0
          unless on (server_group, cluster) evenkeel_promotable * on (job, cluster, instance) group_left (server_group) evenkeel:server == 1
        for: 5m
        labels: { severity: ticket, job: "{{ $labels.server_group }}" }
        annotations:
          runbook_url: docs/operate/alerts.md#farservernotpromotable
          summary: "No far server of {{ $labels.server_group }} {{ $labels.cluster }} could be promoted if the first city were lost: 'evenkeel status' says why"
      - alert: EvenkeelFarServerBehind
        expr: min by (job, cluster) (evenkeel_promotion_loss_seconds) > 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#farserverbehind
          summary: "A promotion would lose the last {{ $value | humanizeDuration }} of writes"
      - alert: EvenkeelCertificateExpires
        # Servers derive these times from each certificate's lifetime. Servers up to 0.2.0 report only the expiry.
        expr: (evenkeel_tls_certificate_warning_timestamp_seconds or evenkeel_tls_certificate_expiry_timestamp_seconds - 30 * 86400) < time()
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#certificateexpires
          summary: "The certificate of {{ $labels.instance }}, or its CA, is overdue for renewal"
      - alert: EvenkeelCertificateLastDay
        expr: (evenkeel_tls_certificate_critical_timestamp_seconds or evenkeel_tls_certificate_expiry_timestamp_seconds - 86400) < time()
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#certificatelastday
          summary: "The certificate of {{ $labels.instance }}, or its CA, is about to expire"
      - alert: EvenkeelCertificateFilesRefused
        expr: evenkeel_tls_files_refused == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#certificatefilesrefused
          summary: "{{ $labels.instance }} can't use its certificate files: {{ $labels.problem }}"
      - alert: EvenkeelClientCertificateExpires
        # This needs no comparison, because the series exists only while the certificate's renewal is overdue.
        expr: min by (job, cluster, client) (evenkeel_tls_client_certificate_expiry_timestamp_seconds) - time()
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#clientcertificateexpires
          summary: "The certificate of {{ $labels.client }} is overdue for renewal"
      - alert: EvenkeelTokenKeysFailing
        expr: evenkeel_token_keys_failing == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#tokenkeysfailing
          summary: "{{ $labels.instance }} can't read the keys of {{ $labels.issuer }}, and will refuse tokens signed with a new key"
      - alert: EvenkeelDayOverdue
        # One server reports this. The range bridges the gap when another takes over.
        expr: max by (job, cluster, ledger) (last_over_time(evenkeel_days_overdue[2m])) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#dayoverdue
          summary: "Ledger {{ $labels.ledger }} has not closed a business day that has ended: repayments are refused from an hour after that day's midnight"
      - alert: EvenkeelInstitutionUnreadable
        expr: max by (job, cluster, ledger) (last_over_time(evenkeel_institution_unreadable[2m])) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#institutionunreadable
          summary: "The control records of ledger {{ $labels.ledger }} can't be read, so it can't close its days"
      - alert: EvenkeelInterestOverdue
        expr: max by (job, cluster, ledger) (last_over_time(evenkeel_days_unworked[2m])) > 0
        for: 6h
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#interestoverdue
          summary: "Ledger {{ $labels.ledger }} has not booked the interest of a closed day"
      - alert: EvenkeelErasurePending
        expr: evenkeel_erasures_pending > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#erasurepending
          summary: "The files of {{ $labels.instance }} may still hold erased notes"
      - alert: EvenkeelFeedBehind
        # Feeds serve this metric themselves. Scrape them in a job whose name doesn't begin with `evenkeel`, or they count as servers.
        expr: max by (job, cluster, feed) (evenkeel_feed_lag_seconds) > 900
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#feedbehind
          summary: "The target of feed {{ $labels.feed }} is {{ $value | humanizeDuration }} behind the ledger"
      - alert: EvenkeelWitnessRefused
        # `audit witness` serves these metrics. Scrape it as you do feeds.
        expr: evenkeel_witness_refused == 1
        labels: { severity: page }
        annotations:
          runbook_url: docs/operate/alerts.md#witnessrefused
          summary: "The witness {{ $labels.witness }} refuses to cosign the audit logs"
      - alert: EvenkeelWitnessOverdue
        # The ranges keep this alert up for a week after the job itself has stopped.
        expr: >
          time() - max by (job, cluster, witness) (last_over_time(evenkeel_witness_cosigned_timestamp_seconds[7d]))
          > 3 * max by (job, cluster, witness) (last_over_time(evenkeel_witness_interval_seconds[7d]))
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: docs/operate/alerts.md#witnessoverdue
          summary: "The witness {{ $labels.witness }} has cosigned no checkpoint for three intervals of its job"
