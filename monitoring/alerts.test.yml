# Run with: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: A volume is stuck
    interval: 1m
    input_series:
      - series: 'fournines_stuck_resource_seconds{cluster="demo",kind="volume",id="v1",project="p1",status="deleting"}'
        values: 900+60x9
    alert_rule_test:
      - alertname: FourninesResourceStuck
        eval_time: 6m
        exp_alerts:
          - exp_labels: {cluster: demo, kind: volume, id: v1, project: p1, status: deleting, severity: warning}
            exp_annotations:
              summary: "demo: volume v1 is stuck in deleting"
              description: Its project is p1, and its host unknown. Run fournines repair --dry-run.

  - name: Keystone fails from minute 1, so Glance cannot be tested
    interval: 1m
    input_series:
      - series: 'fournines_service_available{cluster="demo",service="keystone"}'
        values: 1 0x9
      - series: 'fournines_service_unknown{cluster="demo",service="keystone"}'
        values: 0x10
      - series: 'fournines_service_available{cluster="demo",service="glance"}'
        values: 1 0x9
      - series: 'fournines_service_unknown{cluster="demo",service="glance"}'
        values: 0 1x9
    alert_rule_test:
      - {alertname: FourninesServiceDown, eval_time: 2m, exp_alerts: []}
      - alertname: FourninesServiceDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {cluster: demo, service: keystone, severity: critical}
            exp_annotations:
              summary: "demo: clients cannot use keystone"
              description: Run fournines status for the failing request or condition.

  - name: Ceph is nearly full from minute 0, and has slow requests for ten minutes
    interval: 1m
    input_series:
      - series: 'fournines_storage_health_check{cluster="demo",storage="ceph",check="OSD_NEARFULL",severity="error"}'
        values: 1x40
      - series: 'fournines_storage_health_check{cluster="demo",storage="ceph",check="SLOW_OPS",severity="warning"}'
        values: 1x10 stale
      - series: 'fournines_storage_health_check{cluster="demo",storage="ceph",check="OSD_DOWN",severity="warning"}'
        values: 1x40
      - series: 'fournines_storage_absorbs_node_loss{cluster="demo",storage="ceph"}'
        values: 0x40
    alert_rule_test:
      - {alertname: FourninesStorageNearlyFull, eval_time: 1m, exp_alerts: []}
      - alertname: FourninesStorageNearlyFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {cluster: demo, storage: ceph, check: OSD_NEARFULL, severity: critical}
            exp_annotations:
              summary: "demo: ceph is running out of space: OSD_NEARFULL"
              description: All writes stop when one disk is full. Delete data or add disks.
      - {alertname: FourninesStorageHealthCheck, eval_time: 10m, exp_alerts: []}
      - alertname: FourninesStorageHealthCheck
        eval_time: 30m
        exp_alerts:
          - exp_labels: {cluster: demo, storage: ceph, check: OSD_DOWN, severity: warning}
            exp_annotations:
              summary: "demo: ceph reports OSD_DOWN"
              description: Run fournines status, and ceph health detail on a controller.
      - alertname: FourninesStorageCannotAbsorbLoss
        eval_time: 30m
        exp_alerts:
          - exp_labels: {cluster: demo, storage: ceph, severity: warning}
            exp_annotations:
              summary: "demo: ceph has no room for the replicas of a lost node"
              description: Delete data or add disks. Run fournines verify for the amounts.

  - name: a compute dies in minute 1, and is evacuated in minute 5
    interval: 1m
    input_series:
      - series: 'fournines_server_down{cluster="demo",node="cmp2",id="s1",name="web",project="p1",project_name="shop"}'
        values: _ 1x3 stale
      - series: 'fournines_node_reachable{cluster="demo",node="cmp2"}'
        values: 1 0x14
      - series: 'fournines_node_out_for_repair{cluster="demo",node="cmp2"}'
        values: 0x4 1x10
      - series: 'fournines_invariant_unknown{cluster="demo",invariant="synced",severity="error"}'
        values: 1x15
    alert_rule_test:
      - alertname: FourninesServerDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {cluster: demo, node: cmp2, id: s1, name: web, project: p1, project_name: shop, severity: critical}
            exp_annotations:
              summary: "demo: server web of project shop is down"
              description: >-
                Its compute cmp2 is dead or out for repair. Run fournines node evacuate cmp2.
                If that has left it there, fournines status has the reason.
      - {alertname: FourninesServerDown, eval_time: 6m, exp_alerts: []}
      - {alertname: FourninesNodeUnreachable, eval_time: 6m, exp_alerts: []}
      - alertname: FourninesInvariantUnknown
        eval_time: 11m
        exp_alerts:
          - exp_labels: {cluster: demo, invariant: synced, severity: warning}
            exp_annotations:
              summary: "demo: cannot be evaluated: synced"
              description: Every node answers, but a probe does not. Run fournines verify.

  - name: a controller is off from minute 1 to minute 10
    interval: 1m
    input_series:
      - series: 'fournines_node_reachable{cluster="demo",node="ctl1"}'
        values: 1 0x9 1x5
      - series: 'fournines_node_reachable{cluster="demo",node="ctl2"}'
        values: 1x15
      - series: 'fournines_layer_failure_tolerance{cluster="demo",layer="database"}'
        values: 1 0x9 1x5
      - series: 'fournines_member_healthy{cluster="demo",layer="database",node="ctl1"}'
        values: 1 0x9 1x5
      - series: 'fournines_layer_failure_tolerance{cluster="demo",layer="computes"}'
        values: 0x15
      - series: 'fournines_member_healthy{cluster="demo",layer="computes",node="cmp1"}'
        values: 1x15
      - series: 'fournines_invariant_holds{cluster="demo",invariant="synced",severity="error"}'
        values: 1 0x9 1x5
      - series: 'fournines_invariant_unknown{cluster="demo",invariant="synced",severity="error"}'
        values: 0 1x9 0x5
    alert_rule_test:
      - {alertname: FourninesNodeUnreachable, eval_time: 2m, exp_alerts: []}
      - alertname: FourninesNodeUnreachable
        eval_time: 3m
        exp_alerts:
          - exp_labels: {cluster: demo, node: ctl1, severity: warning}
            exp_annotations:
              summary: "demo: ctl1 is unreachable"
              description: Run fournines status to see the reason and what else may fail.
      - alertname: FourninesRedundancyLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: {cluster: demo, layer: database, severity: warning}
            exp_annotations:
              summary: "demo: one more failure would stop database"
              description: Postpone maintenance. Run fournines status to find the unhealthy members.
      - {alertname: FourninesLayerDown, eval_time: 10m, exp_alerts: []}
      - {alertname: FourninesInvariantUnknown, eval_time: 10m, exp_alerts: []}
      - {alertname: FourninesInvariantFails, eval_time: 10m, exp_alerts: []}
      - {alertname: FourninesNodeUnreachable, eval_time: 11m, exp_alerts: []}
      - {alertname: FourninesRedundancyLost, eval_time: 11m, exp_alerts: []}

  - name: quorum is lost, one role has no holder, one has two, and one fails over
    interval: 1m
    input_series:
      - series: 'fournines_layer_failure_tolerance{cluster="demo",layer="database"}'
        values: -1 -1 -1 -1
      - series: 'fournines_role_holders{cluster="demo",role="database writer"}'
        values: 0x3
      - series: 'fournines_role_holders{cluster="demo",role="vip public"}'
        values: 2x3
      - series: 'fournines_role_holders{cluster="demo",role="vip internal"}'
        values: 1 0 0 1
    alert_rule_test:
      - alertname: FourninesLayerDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {cluster: demo, layer: database, severity: critical}
            exp_annotations:
              summary: "demo: database has too few healthy members"
              description: Run fournines status. If all nodes are unreachable, check the exporter's SSH access first.
      - alertname: FourninesRoleNotHeld
        eval_time: 2m
        exp_alerts:
          - exp_labels: {cluster: demo, role: database writer, severity: critical}
            exp_annotations:
              summary: "demo: no node is known to hold database writer"
              description: The role has not failed over, or its holder does not answer. Run fournines status.
      - alertname: FourninesRoleHeldTwice
        eval_time: 2m
        exp_alerts:
          - exp_labels: {cluster: demo, role: vip public, severity: critical}
            exp_annotations:
              summary: "demo: 2 nodes hold vip public"
              description: This may be a split brain. Run fournines verify.

  - name: invariants do not hold while every node answers
    interval: 1m
    input_series:
      - series: 'fournines_node_reachable{cluster="demo",node="ctl1"}'
        values: 1x15
      - series: 'fournines_invariant_holds{cluster="demo",invariant="synced",severity="error"}'
        values: 0x15
      - series: 'fournines_invariant_unknown{cluster="demo",invariant="synced",severity="error"}'
        values: 0x15
      - series: 'fournines_invariant_holds{cluster="demo",invariant="probed",severity="error"}'
        values: 0x15
      - series: 'fournines_invariant_unknown{cluster="demo",invariant="probed",severity="error"}'
        values: 1x15
      - series: 'fournines_invariant_holds{cluster="demo",invariant="clock",severity="warning"}'
        values: 0x15
      - series: 'fournines_invariant_unknown{cluster="demo",invariant="clock",severity="warning"}'
        values: 0x15
    alert_rule_test:
      - alertname: FourninesInvariantFails
        eval_time: 5m
        exp_alerts:
          - exp_labels: {cluster: demo, invariant: synced, severity: warning}
            exp_annotations:
              summary: "demo: does not hold: synced"
              description: Run fournines verify for the reason and the remedy.
      - alertname: FourninesInvariantUnknown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {cluster: demo, invariant: probed, severity: warning}
            exp_annotations:
              summary: "demo: cannot be evaluated: probed"
              description: Every node answers, but a probe does not. Run fournines verify.
      - {alertname: FourninesInvariantWarns, eval_time: 14m, exp_alerts: []}
      - alertname: FourninesInvariantWarns
        eval_time: 15m
        exp_alerts:
          - exp_labels: {cluster: demo, invariant: clock, severity: info}
            exp_annotations:
              summary: "demo: does not hold: clock"
              description: Run fournines verify for the reason and the remedy.

  - name: the exporter is down, fails or hangs
    interval: 1m
    input_series:
      - series: 'up{job="fournines",instance="a"}'
        values: 0x15
      - series: 'up{job="other",instance="b"}'
        values: 0x15
      - series: 'fournines_poll_success{cluster="demo"}'
        values: 0x15
      - series: 'fournines_poll_timestamp_seconds{cluster="demo"}'
        values: 0x15
      - series: 'fournines_poll_timestamp_seconds{cluster="fresh"}'
        values: 0+60x15
    alert_rule_test:
      - alertname: FourninesExporterDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: fournines, instance: a, severity: critical}
            exp_annotations:
              summary: "The exporter at a cannot be scraped"
              description: The cluster is not monitored. Start fournines exporter.
      - alertname: FourninesPollFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {cluster: demo, severity: critical}
            exp_annotations:
              summary: "demo: polls fail"
              description: The cluster is not monitored. The exporter's log has the reason.
      - {alertname: FourninesPollStale, eval_time: 13m, exp_alerts: []}
      - alertname: FourninesPollStale
        eval_time: 14m
        exp_alerts:
          - exp_labels: {cluster: demo, severity: critical}
            exp_annotations:
              summary: "demo: no recent poll has ended"
              description: The metrics are old or missing. Check whether fournines verify finishes.

  - name: the first poll never ends
    interval: 1m
    input_series:
      - series: 'fournines_polls_total{cluster="demo"}'
        values: 0x3
      - series: 'fournines_polls_total{cluster="fresh"}'
        values: 0 1 2 3
    alert_rule_test:
      - alertname: FourninesPollStale
        eval_time: 3m
        exp_alerts:
          - exp_labels: {cluster: demo, severity: critical}
            exp_annotations:
              summary: "demo: no recent poll has ended"
              description: The metrics are old or missing. Check whether fournines verify finishes.

  - name: the standby falls behind
    interval: 1m
    input_series:
      - series: 'fournines_standby_lag_seconds{cluster="demo",part="disks"}'
        values: 40+60x20
      - series: 'fournines_standby_lag_seconds{cluster="demo",part="control-plane"}'
        values: 40x20
      - series: 'fournines_standby_max_lag_seconds{cluster="demo",part="disks"}'
        values: 60x20
      - series: 'fournines_standby_max_lag_seconds{cluster="demo",part="control-plane"}'
        values: 60x20
      - series: 'fournines_standby_not_covered{cluster="demo",name="vms/a_disk"}'
        values: 1x20
    alert_rule_test:
      - {alertname: FourninesStandbyLags, eval_time: 5m, exp_alerts: []}
      - alertname: FourninesStandbyLags
        eval_time: 6m
        exp_alerts:
          - exp_labels: {cluster: demo, part: disks, severity: warning}
            exp_annotations:
              summary: "demo: the standby's copy of the disks lags by 400 s"
              description: Run fournines status, and fournines verify FILE:standby. Check the link between the sites.
      - alertname: FourninesStandbyLacksData
        eval_time: 15m
        exp_alerts:
          - exp_labels: {cluster: demo, name: vms/a_disk, severity: warning}
            exp_annotations:
              summary: "demo: the standby has no copy of vms/a_disk"
              description: Run fournines status for the reason.
