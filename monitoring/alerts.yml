# Prometheus alert rules for `fournines exporter`. Test them with: promtool test rules alerts.test.yml
# Each `for` is longer than the default pause between polls, so that one poll during a failover alerts no one.
groups:
  - name: fournines-cluster
    rules:
      - alert: FourninesServiceDown
        expr: fournines_service_available == 0 and fournines_service_unknown == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: clients cannot use {{ $labels.service }}"
          description: Run fournines status for the failing request or condition.

      - alert: FourninesLayerDown
        expr: fournines_layer_failure_tolerance < 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.layer }} has too few healthy members"
          description: Run fournines status. If all nodes are unreachable, check the exporter's SSH access first.

      - alert: FourninesRoleHeldTwice
        expr: fournines_role_holders > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $value }} nodes hold {{ $labels.role }}"
          description: This may be a split brain. Run fournines verify.

      - alert: FourninesRoleNotHeld
        expr: fournines_role_holders == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: no node is known to hold {{ $labels.role }}"
          description: The role has not failed over, or its holder does not answer. Run fournines status.

      - alert: FourninesNodeUnreachable
        expr: fournines_node_reachable == 0 unless fournines_node_out_for_repair == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.node }} is unreachable"
          description: Run fournines status to see the reason and what else may fail.

      - alert: FourninesServerDown
        expr: fournines_server_down
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: server {{ $labels.name }} of project {{ $labels.project_name }} is down"
          description: >-
            Its compute {{ $labels.node }} is dead or out for repair. Run fournines node evacuate {{ $labels.node }}.
            If that has left it there, fournines status has the reason.

      - alert: FourninesStandbyLags
        expr: fournines_standby_lag_seconds > fournines_standby_max_lag_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: the standby's copy of the {{ $labels.part }} lags by {{ $value }} s"
          description: Run fournines status, and fournines verify FILE:standby. Check the link between the sites.

      - alert: FourninesStandbyLacksData
        expr: fournines_standby_not_covered
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: the standby has no copy of {{ $labels.name }}"
          description: Run fournines status for the reason.

      # A layer whose members are all healthy never had any tolerance, so it is left out.
      - alert: FourninesRedundancyLost
        expr: fournines_layer_failure_tolerance == 0 and ignoring (node) fournines_member_healthy == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: one more failure would stop {{ $labels.layer }}"
          description: Postpone maintenance. Run fournines status to find the unhealthy members.

      - alert: FourninesInvariantFails
        expr: fournines_invariant_holds{severity="error"} == 0 and fournines_invariant_unknown == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: does not hold: {{ $labels.invariant }}"
          description: Run fournines verify for the reason and the remedy.

      # An unreachable node makes many invariants unknown, and has its own alert.
      - alert: FourninesInvariantUnknown
        expr: >-
          fournines_invariant_unknown{severity="error"} == 1
          unless ignoring (invariant, severity, node)
          (fournines_node_reachable == 0 unless fournines_node_out_for_repair == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: cannot be evaluated: {{ $labels.invariant }}"
          description: Every node answers, but a probe does not. Run fournines verify.

      - alert: FourninesInvariantWarns
        expr: fournines_invariant_holds{severity="warning"} == 0 and fournines_invariant_unknown == 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.cluster }}: does not hold: {{ $labels.invariant }}"
          description: Run fournines verify for the reason and the remedy.

      - alert: FourninesResourceStuck
        expr: fournines_stuck_resource_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.kind }} {{ $labels.id }} is stuck in {{ $labels.status }}"
          description: >-
            Its project is {{ $labels.project }}, and its host {{ or $labels.host "unknown" }}.
            Run fournines repair --dry-run.

      - alert: FourninesStorageNearlyFull
        expr: fournines_storage_health_check{check=~".*FULL"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.storage }} is running out of space: {{ $labels.check }}"
          description: All writes stop when one disk is full. Delete data or add disks.

      - alert: FourninesStorageCannotAbsorbLoss
        expr: fournines_storage_absorbs_node_loss == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.storage }} has no room for the replicas of a lost node"
          description: Delete data or add disks. Run fournines verify for the amounts.

      # Clock skew, slow requests and a reboot's noout pass by themselves.
      - alert: FourninesStorageHealthCheck
        expr: fournines_storage_health_check{check!~".*FULL"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.storage }} reports {{ $labels.check }}"
          description: Run fournines status, and ceph health detail on a controller.

  # While one of these fires, the alerts above cannot be trusted.
  - name: fournines-exporter
    rules:
      - alert: FourninesExporterDown
        expr: up{job="fournines"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The exporter at {{ $labels.instance }} cannot be scraped"
          description: The cluster is not monitored. Start fournines exporter.

      - alert: FourninesPollFailed
        expr: fournines_poll_success == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: polls fail"
          description: The cluster is not monitored. The exporter's log has the reason.

      - alert: FourninesPollStale
        expr: time() - fournines_poll_timestamp_seconds > 600 or fournines_polls_total == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: no recent poll has ended"
          description: The metrics are old or missing. Check whether fournines verify finishes.
