# Alert rules for Prometheus. How to load them: docs/guide/alerts.md.
#
#   page    requests fail, or are about to: get up
#   ticket  the cluster serves its clients, but something will not heal by itself: look at it by day
#
# `crema ctl` asks the node on the machine where it runs, or the one that --address names.
# `without (instance)` means the whole cluster. If there are several, give the targets of each one a label of their own.
groups:
  - name: crema
    rules:
      - alert: CremaRequestsFail
        # For want of a quorum or of time. What an application does wrong, such as INCR of a word, does not count.
        expr: |
          sum without (instance) (rate(crema_node_failures[3m])) / sum without (instance) (rate(crema_node_requests[3m])) > 0.01
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of all requests fail: see with `redis-cli KV.TRACE LAST` why, and start the members
            that `crema ctl status` shows as down.
          docs: docs/guide/troubleshooting.md#why-did-a-request-fail

      - alert: CremaStrongPartitionsDown
        # As a node sees it that serves clients. A primary that dies is replaced within seconds.
        expr: max without (instance) (crema_node_strong_partitions_without_quorum) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value }} strong partitions have no quorum, so that requests for their keys fail: `crema ctl status` shows
            what they wait for.
          docs: docs/guide/monitor.md#is-the-cluster-healthy

      - alert: CremaStrongPartitionsReadOnly
        expr: max without (instance) (crema_node_strong_partitions_read_only) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value }} strong partitions have fewer owners in sync than min_in_sync, so that writes to their keys fail:
            `crema ctl status` shows what they wait for.
          docs: docs/reference/guarantees.md#strong-buckets

      - alert: CremaMemberSlow
        expr: crema_node_members_slow > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.instance }} finds a member slow: `crema ctl status` names the member and
            the cause.
          docs: docs/guide/troubleshooting.md#a-slow-node

      - alert: CremaLinksTooSlow
        expr: crema_node_links_too_slow > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            The links of {{ $labels.instance }} are too slow for the leases of strong buckets: `crema ctl status` names the value
            to set for peers.failover_ms.
          docs: docs/guide/troubleshooting.md#a-slow-node

      - alert: CremaNodeUnfit
        expr: crema_node_unfit > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot serve because of its disk, its ring or a stuck thread: `crema ctl status` shows the
            cause. Repair the disk, or restart or replace the node.
          docs: docs/guide/monitor.md#is-the-cluster-healthy

      - alert: CremaMemberDamaged
        # The other members report it. A node that can repair itself begins within seconds.
        expr: max without (instance) (crema_member_damaged) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.member }} has a damaged database and does not repair itself: `crema ctl status` shows the reason under
            incidents.
          docs: docs/guide/troubleshooting.md#a-damaged-database

      - alert: CremaAgreementBlocked
        expr: max without (instance) (crema_node_agreement_blocked) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            A change of the members or a failover cannot proceed: `crema ctl status` shows the cause and the way out.
          docs: docs/guide/change-the-cluster.md#plan-commit-watch

      - alert: CremaTimeUnconfirmed
        expr: crema_node_time_unconfirmed > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            The clocks of the members that {{ $labels.instance }} reaches disagree, so that it refuses keys with an expiry in strong
            buckets: set the clocks, or start the members that `crema ctl status` shows as down.
          docs: docs/reference/deployment.md#clocks

      - alert: CremaDiskAlmostFull
        expr: crema_node_disk_level == 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is close to its reserve, at which the node refuses new data: delete keys, add disk space,
            or add a node with `crema ctl plan join`.
          docs: docs/guide/troubleshooting.md#a-full-disk

      - alert: CremaDiskFull
        expr: max_over_time(crema_node_disk_level[5m]) >= 2
        labels: {severity: page}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} has reached its reserve, and the node takes no new data: delete keys, or add disk space.
            `crema ctl status` shows which other nodes are short of space.
          docs: docs/guide/troubleshooting.md#a-full-disk

      - alert: CremaTombstonesPileUp
        expr: crema_node_tombstone_level > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            Tombstones for an absent member are stopping writes at {{ $labels.instance }}, or soon will: start or remove the member that
            `crema ctl status` names.
          docs: docs/guide/change-the-cluster.md#remove-or-replace-a-node

      - alert: CremaNodesDown
        # Two or more that are not vacated, or all that there are, or the job has no targets.
        expr: |
          sum without (instance) (up{job="crema"}) < count without (instance) (up{job="crema"}) - 1
              unless sum without (instance) (up{job="crema"}) >= max without (instance) (crema_members_expected) - 1
            or sum without (instance) (up{job="crema"}) == 0
            or absent(up{job="crema"}) - 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            Only {{ $value }} of the nodes answer Prometheus: start those that `crema ctl status` shows as down,
            or, if it shows none, look at the scrape job.
          docs: docs/reference/deployment.md#starting-and-stopping

      - alert: CremaClientsTurnedAway
        expr: increase(crema_clients_rejected_total[5m]) > 10
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} has no room for more clients: see with `redis-cli CLIENT LIST` who has so many connections,
            and close these or raise limits.max_clients.
          docs: docs/reference/deployment.md#sizing

      - alert: CremaClientsNearLimit
        expr: crema_clients_connected / crema_clients_max > 0.9
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the clients that {{ $labels.instance }} takes are there: see with
            `redis-cli CLIENT LIST` who has so many connections, and close these or raise limits.max_clients.
          docs: docs/reference/deployment.md#sizing

      - alert: CremaDiskFillsUp
        expr: predict_linear(crema_node_disk_free_bytes[6h], 3 * 86400) < 0 and crema_node_disk_free_bytes < 100e9
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: >-
            At the pace of the last six hours the disk of {{ $labels.instance }} is full within three days: make room, or add a
            node with `crema ctl plan join`.
          docs: docs/guide/change-the-cluster.md#add-a-node

      - alert: CremaClockWrong
        expr: abs(crema_clock_ahead_seconds) > 2
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off, so that one more wrong clock may mislead all
            members: run NTP there until clock_ahead_ms in `crema ctl status --details` is near 0.
          docs: docs/reference/deployment.md#clocks

      - alert: CremaCertificateEnds
        expr: (crema_certificate_end_timestamp_seconds > 0) - time() < 21 * 86400
        labels: {severity: ticket}
        annotations:
          summary: >-
            The certificate of {{ $labels.instance }} or an authority above it ends in {{ $value | humanizeDuration }}: replace the one
            that the node's log names, then check with `crema ctl status` that all members are up.
          docs: docs/guide/tls.md#renewing-certificates

      - alert: CremaNotWatched
        # Of members that have no target nobody hears when they are down.
        expr: max without (instance) (crema_members_expected or crema_members) > count without (instance) (up{job="crema"})
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: >-
            The cluster has {{ $value }} members, and Prometheus asks fewer: add those that `crema ctl status` shows to the targets.
          docs: docs/guide/alerts.md#1-let-prometheus-read-the-metrics

      - alert: CremaChangePaused
        expr: max without (instance) (crema_node_change_paused) > 0
        for: 4h
        labels: {severity: ticket}
        annotations:
          summary: >-
            A change of the members has been paused for four hours, and the cluster keeps old copies meanwhile: go on with
            `crema ctl resume`, or back with `crema ctl cancel`.
          docs: docs/guide/change-the-cluster.md#plan-commit-watch

      - alert: CremaNodeDown
        expr: up{job="crema"} == 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.instance }} does not answer Prometheus: start the node, or, if its machine is gone for good,
            replace it with `crema ctl plan replace`.
          docs: docs/guide/change-the-cluster.md#remove-or-replace-a-node

      - alert: CremaVacatingBlocked
        expr: max without (instance) (crema_node_vacating_blocked) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The copies of an absent member cannot be restored: `crema ctl status` shows the reason.
          docs: docs/guide/monitor.md#is-the-cluster-healthy

      - alert: CremaMemberVacated
        expr: max without (instance) (crema_node_members_vacated) > 0
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: >-
            A member has been vacated for a day, and tombstones wait for it: start it, or give it up with `crema ctl plan remove`.
          docs: docs/guide/change-the-cluster.md#remove-or-replace-a-node

      - alert: CremaZoneLags
        # The lag starts again whenever the zone has got the writes that it was measured by.
        expr: max without (instance) (max_over_time(crema_zone_lag_seconds{zone!=""}[5m])) > 60
        for: 20m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Zone {{ $labels.zone }} is {{ $value | humanizeDuration }} behind: see with `crema ctl status` whether its members are up,
            and check the link to it.
          docs: docs/guide/monitor.md#is-the-cluster-healthy

      - alert: CremaBackupLate
        # A node that was cut off may not know of the last backup, so all nodes have to agree.
        expr: min without (instance) (crema_backup_late) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The last complete backup is older than expected: `crema ctl status` shows its age. Check the job that runs the backups.
          docs: docs/guide/troubleshooting.md#late-or-failed-backups

      - alert: CremaBackupFailed
        expr: min without (instance) (crema_backup_failed) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The last backup has failed or is partial: its output has the reason, and `crema ctl status` shows the age of the last
            complete one.
          docs: docs/guide/troubleshooting.md#late-or-failed-backups

      - alert: CremaMemberRepaired
        expr: max without (instance) (crema_member_repairs) > 0
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.member }} has replaced a damaged database: `crema ctl status` shows whether it is in sync again. Check its
            disk, and remove its old files.
          docs: docs/guide/troubleshooting.md#a-damaged-database

      - alert: CremaMemberRestarts
        expr: max without (instance) (crema_member_restarts) >= 3
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.member }} has started {{ $value }} times in an hour without an orderly stop: `crema ctl status` lists it
            under incidents. Its log or that of the kernel has the cause.
          docs: docs/reference/logs.md#log-messages

      - alert: CremaMemberUnreachable
        # All nodes answer Prometheus, but one does not hear another, or has not heard it since its own start.
        expr: |
          (crema_sync_heard_seconds > 180 or (crema_sync_it_lacks_writes unless crema_sync_heard_seconds))
            unless ignoring (instance, peer) (count without (instance) (up{job="crema"} == 0)
              unless sum without (instance) (up{job="crema"}) >= max without (instance) (crema_members_expected))
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.instance }} hears nothing from member {{ $labels.peer }}: see with `crema ctl status` why,
            and start the member or open its peer_port.
          docs: docs/reference/logs.md#log-messages

      - alert: CremaCopiesStandStill
        # After a lost disk, or in a change of the members.
        expr: crema_node_vnodes_incomplete > 0 and rate(crema_node_bytes_refilled[15m]) == 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.instance }} lacks {{ $value }} vnodes and copies nothing: start the member that `crema ctl jobs` or the
            node's log waits for, or let a paused change go on with `crema ctl resume`.
          docs: docs/reference/failures.md#what-repairs-itself

      - alert: CremaOwnersDiffer
        # No news while a member is down or being filled. One that comes back has half an hour to catch up.
        expr: |
          max without (instance) (crema_node_oldest_difference_ms) / 1000 > 15 * 60
            unless count without (instance) (crema_node_vnodes_incomplete > 0)
            unless (count without (instance) (up{job="crema"} == 0)
              unless sum without (instance) (up{job="crema"}) >= max without (instance) (crema_members_expected))
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Some writes have not reached all their owners for {{ $value | humanizeDuration }}: see with `crema ctl sync-point`
            who lacks them, and look at that node's log and disk.
          docs: docs/reference/failures.md#what-repairs-itself

      - alert: CremaStrongOwnersLag
        expr: |
          sum without (instance) (crema_node_strong_owners_lagging) > 0
            unless count without (instance) (crema_node_vnodes_incomplete > 0)
            unless (count without (instance) (up{job="crema"} == 0)
              unless sum without (instance) (up{job="crema"}) >= max without (instance) (crema_members_expected))
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $value }} copies of strong partitions are not in sync, so the next fault may cost a quorum: look at the log and
            disk of the nodes that `crema ctl status` shows as not_in_sync.
          docs: docs/guide/monitor.md#is-the-cluster-healthy

      - alert: CremaScrubFoundDifferences
        expr: increase(crema_node_scrub_differences[1d]) > 0
        labels: {severity: ticket}
        annotations:
          summary: >-
            Owners held different data though they knew the same writes: check disk and memory of the node that the log of
            {{ $labels.instance }} names, then compare again with `crema ctl repair`.
          docs: docs/reference/failures.md#what-repairs-itself

      - alert: CremaScrubIncomplete
        expr: increase(crema_node_scrub_errors[1d]) > 0
        labels: {severity: ticket}
        annotations:
          summary: >-
            An owner did not answer the scrub of {{ $labels.instance }}: run `crema ctl repair` when all members are up, and if
            it fails again, rebuild the node that the log names.
          docs: docs/guide/troubleshooting.md#a-damaged-database
