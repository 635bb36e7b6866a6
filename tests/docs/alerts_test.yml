# When the rules of docs/monitoring/alerts.yml fire: promtool test rules tests/docs/alerts_test.yml
rule_files: [../../docs/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: One of three nodes dies. That is one ticket, although the others miss it in many ways.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x100}
      - {series: 'up{job="crema", instance="b"}', values: 1x100}
      - {series: 'up{job="crema", instance="c"}', values: 1x10 0x90}
      - {series: 'crema_sync_heard_seconds{job="crema", instance="a", peer="c"}', values: 0x10 0+60x90}
      - {series: 'crema_node_oldest_difference_ms{job="crema", instance="a"}', values: 0x10 0+60000x90}
      - {series: 'crema_node_strong_owners_lagging{job="crema", instance="a"}', values: 0x10 5x90}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples: [{labels: '{alertname="CremaNodeDown"}', value: 1}]

  - name: Two nodes tell of a member that is damaged, was repaired before and keeps restarting, and of one that heals at once.
    interval: 1m
    input_series:
      - {series: 'crema_member_damaged{job="crema", instance="a", member="c"}', values: 1x10}
      - {series: 'crema_member_damaged{job="crema", instance="b", member="c"}', values: 1x10}
      - {series: 'crema_member_damaged{job="crema", instance="a", member="d"}', values: 0x8 1 0}
      - {series: 'crema_member_repairs{job="crema", instance="a", member="c"}', values: 1x10}
      - {series: 'crema_member_restarts{job="crema", instance="a", member="c"}', values: 3x10}
      - {series: 'crema_member_restarts{job="crema", instance="a", member="d"}', values: 2x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", member!=""})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="CremaMemberDamaged"}', value: 1}
          - {labels: '{alertname="CremaMemberRepaired"}', value: 1}
          - {labels: '{alertname="CremaMemberRestarts"}', value: 1}

  - name: A backup is late, and later one fails. A node that alone has missed the last backup raises no alert.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x60}
      - {series: 'up{job="crema", instance="b"}', values: 1x60}
      - {series: 'crema_backup_late{job="crema", instance="a"}', values: 0x20 1x40}
      - {series: 'crema_backup_late{job="crema", instance="b"}', values: 1x60}
      - {series: 'crema_backup_failed{job="crema", instance="a"}', values: 0x30 1x30}
      - {series: 'crema_backup_failed{job="crema", instance="b"}', values: 0x30 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="CremaBackupLate"}', value: 1}
          - {labels: '{alertname="CremaBackupFailed"}', value: 1}

  - name: Two vacated members wake nobody, and hide no other trouble.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x40}
      - {series: 'up{job="crema", instance="b"}', values: 1x40}
      - {series: 'up{job="crema", instance="c"}', values: 1x40}
      - {series: 'up{job="crema", instance="d"}', values: 0x40}
      - {series: 'up{job="crema", instance="e"}', values: 0x40}
      - {series: 'crema_members_expected{job="crema", instance="a"}', values: 3x40}
      - {series: 'crema_node_strong_owners_lagging{job="crema", instance="a"}', values: 5x40}
      - {series: 'crema_zone_lag_seconds{job="crema", instance="a", zone="west"}', values: 0+60x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="CremaNodeDown"}', value: 2}
          - {labels: '{alertname="CremaStrongOwnersLag"}', value: 1}
          - {labels: '{alertname="CremaZoneLags"}', value: 1}

  - name: Two of three die, and one request in twenty fails.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x20}
      - {series: 'up{job="crema", instance="b"}', values: 0x20}
      - {series: 'up{job="crema", instance="c"}', values: 0x20}
      - {series: 'crema_node_failures{job="crema", instance="a"}', values: 0+6x20}
      - {series: 'crema_node_requests{job="crema", instance="a"}', values: 0+120x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="CremaNodesDown"}', value: 1}, {labels: '{alertname="CremaRequestsFail"}', value: 1}]

  - name: All nodes run, but a does not hear b, and b lacks vnodes that nobody copies.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x100}
      - {series: 'up{job="crema", instance="b"}', values: 1x100}
      - {series: 'crema_sync_it_lacks_writes{job="crema", instance="a", peer="b"}', values: 0x100}
      - {series: 'crema_node_oldest_difference_ms{job="crema", instance="a"}', values: 0+60000x100}
      - {series: 'crema_node_vnodes_incomplete{job="crema", instance="b"}', values: 7x100}
      - {series: 'crema_node_bytes_refilled{job="crema", instance="b"}', values: 7x100}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples: [{labels: '{alertname="CremaMemberUnreachable"}', value: 1}, {labels: '{alertname="CremaCopiesStandStill"}', value: 1}]

  - name: Two of three owners of some strong partitions are gone.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x20}
      - {series: 'up{job="crema", instance="b"}', values: 1x20}
      - {series: 'crema_node_strong_partitions_without_quorum{job="crema", instance="a"}', values: 0x5 12x15}
      - {series: 'crema_node_strong_partitions_without_quorum{job="crema", instance="b"}', values: 0x5 11x15}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="CremaStrongPartitionsDown"}', value: 1}]

  - name: One disk hangs for a minute, and later for good.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x20}
      - {series: 'crema_node_unfit{job="crema", instance="a"}', values: 0 0 1 0 0 0 1x14}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="CremaNodeUnfit"}', value: 1}]

  - name: Both backups of some strong partitions are gone.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x20}
      - {series: 'crema_node_strong_partitions_read_only{job="crema", instance="a"}', values: 0x5 3x15}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="CremaStrongPartitionsReadOnly"}', value: 1}]

  - name: A disk fills up at 10 GB an hour, first there are 60 GB left.
    interval: 5m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x100}
      - {series: 'crema_node_disk_free_bytes{job="crema", instance="a"}', values: 60000000000-833333333x71}
      - {series: 'crema_node_disk_level{job="crema", instance="a"}', values: 0x67 1 1 2 2}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples: [{labels: '{alertname="CremaDiskFillsUp"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 345m
        exp_samples: [{labels: '{alertname="CremaDiskAlmostFull"}', value: 1}, {labels: '{alertname="CremaDiskFillsUp"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 355m
        exp_samples: [{labels: '{alertname="CremaDiskFull"}', value: 1}, {labels: '{alertname="CremaDiskFillsUp"}', value: 1}]

  - name: Tombstones pile up.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x10}
      - {series: 'crema_node_tombstone_level{job="crema", instance="a"}', values: 0x4 1x5}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="CremaTombstonesPileUp"}', value: 1}]

  - name: A member is slow, and later all links are.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x20}
      - {series: 'crema_node_members_slow{job="crema", instance="a"}', values: 1x9 0x10}
      - {series: 'crema_node_links_too_slow{job="crema", instance="a"}', values: 0x9 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="CremaMemberSlow"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{alertname="CremaLinksTooSlow"}', value: 1}]

  - name: A node has few places left and a wrong clock, a change is paused, and one member is no target.
    interval: 1m
    input_series:
      - {series: 'up{job="crema", instance="a"}', values: 1x300}
      - {series: 'up{job="crema", instance="b"}', values: 1x300}
      - {series: 'crema_members{job="crema", instance="a"}', values: 3x300}
      - {series: 'crema_members{job="crema", instance="b"}', values: 3x300}
      - {series: 'crema_clients_connected{job="crema", instance="a"}', values: 95x300}
      - {series: 'crema_clients_max{job="crema", instance="a"}', values: 100x300}
      - {series: 'crema_clock_ahead_seconds{job="crema", instance="a"}', values: -75x300}
      - {series: 'crema_node_change_paused{job="crema", instance="a"}', values: 1x300}
      - {series: 'crema_node_change_paused{job="crema", instance="b"}', values: 1x300}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5h
        exp_samples:
          - {labels: '{alertname="CremaClientsNearLimit"}', value: 1}
          - {labels: '{alertname="CremaClockWrong"}', value: 1}
          - {labels: '{alertname="CremaNotWatched"}', value: 1}
          - {labels: '{alertname="CremaChangePaused"}', value: 1}
