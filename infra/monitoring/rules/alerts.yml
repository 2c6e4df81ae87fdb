# `page`: users are affected now. `ticket`: handle it today. Every alert waits longer than a region's update takes.
groups:
  - name: users
    rules:
      - alert: EdgeDown
        expr: (up{job="mpreg"} == 0) unless on (region, hub) hub:planned_stop:max
        for: 3m
        labels: { severity: page }
        annotations:
          summary: "The edge of {{ $labels.region }} has not answered for 3 minutes"
          runbook_url: docs/operation/RUNBOOKS.md#edgedown

      # Burn rate for 99.9 % over 30 days: 2 % of the error budget in one hour, or 5 % in six (SRE workbook, chapter 5).
      # Refusals during planned work stay in a rate for the length of its window.
      - alert: EdgeErrorsBurnFast
        expr: |
          (region:edge_errors:ratio_rate1h > 14.4 * 0.001 and region:edge_errors:ratio_rate5m > 14.4 * 0.001
              unless on (region) max_over_time(region:out_of_service:max[5m]))
            or (region:edge_errors:ratio_rate6h > 6 * 0.001 and region:edge_errors:ratio_rate30m > 6 * 0.001
              unless on (region) max_over_time(region:out_of_service:max[30m]))
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.region }} fail"
          runbook_url: docs/operation/RUNBOOKS.md#edgeerrorsburnfast

      - alert: EdgeErrorsBurnSlowly
        expr: region:edge_errors:ratio_rate3d > 0.001 and region:edge_errors:ratio_rate6h > 0.001
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.region }} have failed for days: more than 0.1 %"
          runbook_url: docs/operation/RUNBOOKS.md#edgeerrorsburnslowly

      - alert: EdgeSlow
        expr: histogram_quantile(0.99, sum by (region, le) (rate(edge_request_duration_seconds_bucket{route="/api/route"}[10m]))) > 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "1 in 100 route requests to {{ $labels.region }} takes {{ $value | humanizeDuration }} or longer"
          runbook_url: docs/operation/RUNBOOKS.md#edgeslow

      # An edge that finds no cluster asks a hub, so hubs count these outcomes.
      - alert: NoClusterForService
        expr: |
          sum by (region) (rate(routing_decisions_total{outcome="no_eligible_cluster"}[5m]))
            / sum by (region) (rate(edge_requests_total{route=~"/api/route|/proxy/.*"}[5m])) > 0.01
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the clients that ask {{ $labels.region }} get no route, because no cluster is eligible"
          runbook_url: docs/operation/RUNBOOKS.md#noclusterforservice

      # Excludes `erred`, which is the service's own 5xx, and `late`, which is a hedged request that lost the race.
      - alert: ClustersDoNotAnswer
        expr: |
          sum by (region) (rate(edge_proxy_attempts_total{outcome=~"unsent|broken|failed"}[10m]))
            / sum by (region) (rate(edge_proxy_attempts_total{outcome!="late"}[10m])) > 0.05
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the proxy attempts in {{ $labels.region }} get no response"
          runbook_url: docs/operation/RUNBOOKS.md#clustersdonotanswer

      # Several hubs watch each cluster, and one that is cut off may be wrong.
      - alert: ClusterDown
        expr: max by (namespace, service, cluster_id) (traffic_cluster_up) == 0
        for: 3m
        labels: { severity: ticket }
        annotations:
          summary: "Cluster {{ $labels.cluster_id }} of {{ $labels.service }} has been down for 3 minutes"
          runbook_url: docs/operation/RUNBOOKS.md#clusterdown

      # The second condition keeps a few errors of a quiet service from waking anybody.
      - alert: ServiceFailing
        expr: |
          sum by (namespace, service) (rate(traffic_requests_total{status="5xx"}[5m]))
            / sum by (namespace, service) (rate(traffic_requests_total[5m])) > 0.05
            and sum by (namespace, service) (increase(traffic_requests_total{status="5xx"}[5m])) >= 10
            unless on (namespace, service) max_over_time(traffic_service_in_maintenance[5m])
        for: 3m
        labels: { severity: page }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail"
          runbook_url: docs/operation/RUNBOOKS.md#servicefailing

      - alert: GroupWithoutQuorum
        expr: max by (group) (consensus_has_quorum) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "The group {{ $labels.group }} cannot write: too few of its voters are reachable"
          runbook_url: docs/operation/RUNBOOKS.md#groupwithoutquorum

  - name: hubs
    rules:
      - alert: HubFailed
        expr: max by (group) (membership_members{state="failed"}) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} of the hubs of {{ $labels.group }} failed 10 minutes ago or earlier, and did not come back"
          runbook_url: docs/operation/RUNBOOKS.md#hubfailed

      - alert: HubUnhealthy
        expr: (max by (region, hub, check) (federation_health_status) == 2) unless on (region, hub) (federation_draining == 1)
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} says that its {{ $labels.check }} is unhealthy"
          runbook_url: docs/operation/RUNBOOKS.md#hubunhealthy

      # Transient faults clear within this time.
      - alert: HubDegraded
        expr: (max by (region, hub, check) (federation_health_status) == 1) unless on (region, hub) (federation_draining == 1)
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} has said for 15 minutes that its {{ $labels.check }} is degraded"
          runbook_url: docs/operation/RUNBOOKS.md#hubdegraded

      - alert: HubCrashes
        expr: sum by (region, hub, cause) (increase(federation_crashes_total[1h])) > 2
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} crashed {{ $value | humanize }} times within an hour ({{ $labels.cause }})"
          runbook_url: docs/operation/RUNBOOKS.md#hubcrashes

      - alert: HubSheddingLoad
        expr: sum by (region, hub, priority) (rate(federation_requests_shed_total[2m])) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} or its edge is overloaded, and refuses {{ $value | humanize }} requests a second of the class {{ $labels.priority }}"
          runbook_url: docs/operation/RUNBOOKS.md#hubsheddingload

      - alert: HubSaturated
        expr: hub:saturation:ratio > on (resource) group_left () hub:saturation:threshold
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} uses {{ $value | humanizePercentage }} of its {{ $labels.resource }}{{ with $labels.limit }} ({{ . }}){{ end }}"
          runbook_url: docs/operation/RUNBOOKS.md#hubsaturated

      # 75 % of the 128 MiB of an isolate
      - alert: RegionMemoryHigh
        expr: region:hub_memory_bytes:sum > 0.75 * 134217728
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The hubs of {{ $labels.region }} take {{ $value | humanize1024 }}B of memory together, and an isolate has 128 MiB"
          runbook_url: docs/operation/RUNBOOKS.md#regionmemoryhigh

      - alert: HubFull
        expr: |
          max by (region, hub, limit) (
            federation_limit_used{limit=~"clusters|max_child_hubs|max_regional_hubs|max_consensus_proposals|consensus_pending_proposals"}
              / federation_limit_max
          ) >= 0.9
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} has {{ $value | humanizePercentage }} of the {{ $labels.limit }} that it may have"
          runbook_url: docs/operation/RUNBOOKS.md#hubfull

      # Every hub reports these limits for the whole federation.
      - alert: CatalogNearlyFull
        expr: |
          max by (limit) (
            federation_limit_used{limit=~"catalog_space|cluster_slots|unconfirmed_removals"} / federation_limit_max
          ) >= 0.8
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The federation uses {{ $value | humanizePercentage }} of its {{ $labels.limit }}"
          runbook_url: docs/operation/RUNBOOKS.md#catalognearlyfull

      - alert: HubLeftDrained
        expr: max by (region, hub) (federation_draining) == 1
        for: 2h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} has been drained for 2 hours: forgotten?"
          runbook_url: docs/operation/RUNBOOKS.md#hubleftdrained

  - name: federation
    rules:
      - alert: NewsSlow
        expr: histogram_quantile(0.95, sum by (group, le) (rate(gossip_message_latency_seconds_bucket[10m]))) > 5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "Gossip takes {{ $value | humanizeDuration }} or longer to reach some hubs of {{ $labels.group }}"
          runbook_url: docs/operation/RUNBOOKS.md#newsslow

      - alert: PeersRefused
        expr: sum by (region, hub, reason) (increase(federation_peers_refused_total[10m])) > 5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.hub }} keeps rejecting peers ({{ $labels.reason }})"
          runbook_url: docs/operation/RUNBOOKS.md#peersrefused

      - alert: UpdateUnfinished
        expr: count(count by (version, build) (federation_build_info)) > 1
        for: 6h
        labels: { severity: ticket }
        annotations:
          summary: "Hubs have run {{ $value }} builds side by side for 6 hours"
          runbook_url: docs/operation/RUNBOOKS.md#updateunfinished

      - alert: CostRises
        expr: |
          sum(max by (hub) (federation_cost_estimated_monthly_usd))
            > 1.5 * sum(max by (hub) (federation_cost_estimated_monthly_usd offset 1d))
        for: 6h
        labels: { severity: ticket }
        annotations:
          summary: "The hubs would cost {{ $value | humanize }} USD a month, at least 50 % more than a day ago"
          runbook_url: docs/operation/RUNBOOKS.md#costrises

      - alert: MetricsMissing
        expr: absent(federation_nodes_total)
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "Prometheus has no metrics from any hub: none of the other alerts can fire"
          runbook_url: docs/operation/RUNBOOKS.md#metricsmissing
