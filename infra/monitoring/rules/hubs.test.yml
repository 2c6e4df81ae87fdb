rule_files: [recording.yml, alerts.yml]
evaluation_interval: 1m

tests:
  - name: a hub that stays away, and one that is back after its update
    interval: 1m
    input_series:
      - { series: 'membership_members{group="eu-west", hub="regional-eu", state="failed"}', values: 0+0x5 1+0x20 }
      - { series: 'membership_members{group="us-east", hub="regional-us", state="failed"}', values: 0+0x5 1+0x4 0+0x15 }
    alert_rule_test:
      - { eval_time: 10m, alertname: HubFailed, exp_alerts: [] }
      - eval_time: 20m
        alertname: HubFailed
        exp_alerts:
          - exp_labels: { severity: ticket, group: eu-west }
            exp_annotations:
              summary: 1 of the hubs of eu-west failed 10 minutes ago or earlier, and did not come back
              runbook_url: docs/operation/RUNBOOKS.md#hubfailed

  - name: a check fails; a drained hub is unhealthy on purpose
    interval: 1m
    input_series:
      - {
          series: 'federation_health_status{region="eu-west", hub="local-lon", check="gossip_protocol"}',
          values: 2+0x15,
        }
      - {
          series: 'federation_health_status{region="eu-west", hub="local-lon", check="consensus_manager"}',
          values: 1+0x15,
        }
      - {
          series: 'federation_health_status{region="eu-west", hub="local-fra", check="gossip_protocol"}',
          values: 2+0x15,
        }
      - { series: 'federation_draining{region="eu-west", hub="local-lon"}', values: 0+0x15 }
      - { series: 'federation_draining{region="eu-west", hub="local-fra"}', values: 1+0x15 }
    alert_rule_test:
      - { eval_time: 4m, alertname: HubUnhealthy, exp_alerts: [] }
      - eval_time: 10m
        alertname: HubUnhealthy
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon, check: gossip_protocol }
            exp_annotations:
              summary: local-lon says that its gossip_protocol is unhealthy
              runbook_url: docs/operation/RUNBOOKS.md#hubunhealthy

  - name: a group has no leader for long; elsewhere one was elected
    interval: 1m
    input_series:
      - {
          series: 'federation_health_status{region="eu-west", hub="local-lon", check="consensus_manager"}',
          values: 1+0x30,
        }
      - {
          series: 'federation_health_status{region="eu-west", hub="local-fra", check="consensus_manager"}',
          values: 1+0x5 0+0x25,
        }
      - { series: 'federation_draining{region="eu-west", hub="local-lon"}', values: 0+0x30 }
    alert_rule_test:
      - { eval_time: 14m, alertname: HubDegraded, exp_alerts: [] }
      - { eval_time: 20m, alertname: HubUnhealthy, exp_alerts: [] }
      - eval_time: 20m
        alertname: HubDegraded
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon, check: consensus_manager }
            exp_annotations:
              summary: local-lon has said for 15 minutes that its consensus_manager is degraded
              runbook_url: docs/operation/RUNBOOKS.md#hubdegraded

  - name: a hub that crashed once
    interval: 1m
    input_series:
      - {
          series: 'federation_crashes_total{region="eu-west", hub="local-fra", cause="storage"}',
          values: 0+0x30 1+0x29,
        }
    alert_rule_test:
      - { eval_time: 40m, alertname: HubCrashes, exp_alerts: [] }

  - name: a hub that crashes every minute
    interval: 1m
    input_series:
      - { series: 'federation_crashes_total{region="eu-west", hub="local-lon", cause="storage"}', values: 0+1x60 }
    alert_rule_test:
      - eval_time: 60m
        alertname: HubCrashes
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon, cause: storage }
            exp_annotations:
              summary: local-lon crashed 60 times within an hour (storage)
              runbook_url: docs/operation/RUNBOOKS.md#hubcrashes

  - name: each resource has its threshold
    interval: 1m
    input_series:
      # 850 requests and messages a second of 1,000; 300 transactions of 500.
      - { series: 'federation_requests_total{region="eu-west", hub="local-lon"}', values: 0+36000x30 }
      - { series: 'federation_frames_received_total{region="eu-west", hub="local-lon"}', values: 0+15000x30 }
      - { series: 'storage_transactions_total{region="eu-west", hub="local-lon"}', values: 0+18000x30 }
      # Memory at 74 %, sockets at 72 %.
      - { series: 'federation_limit_used{region="eu-west", hub="local-fra", limit="state_bytes"}', values: 74+0x30 }
      - { series: 'federation_limit_max{region="eu-west", hub="local-fra", limit="state_bytes"}', values: 100+0x30 }
      - { series: 'federation_limit_used{region="eu-west", hub="local-fra", limit="sockets"}', values: 72+0x30 }
      - { series: 'federation_limit_max{region="eu-west", hub="local-fra", limit="sockets"}', values: 100+0x30 }
      # A full cache is normal and must not alert.
      - {
          series: 'federation_limit_used{region="eu-west", hub="local-dub", limit="max_graph_cache_size"}',
          values: 100+0x30,
        }
      - {
          series: 'federation_limit_max{region="eu-west", hub="local-dub", limit="max_graph_cache_size"}',
          values: 100+0x30,
        }
    promql_expr_test:
      - expr: hub:saturation:ratio{hub="local-lon"}
        eval_time: 20m
        exp_samples:
          - { labels: 'hub:saturation:ratio{region="eu-west", hub="local-lon", resource="requests"}', value: 0.85 }
          - { labels: 'hub:saturation:ratio{region="eu-west", hub="local-lon", resource="storage"}', value: 0.6 }
    alert_rule_test:
      - { eval_time: 9m, alertname: HubSaturated, exp_alerts: [] }
      - eval_time: 20m
        alertname: HubSaturated
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon, resource: requests }
            exp_annotations:
              summary: local-lon uses 85% of its requests
              runbook_url: docs/operation/RUNBOOKS.md#hubsaturated
          - exp_labels: { severity: ticket, region: eu-west, hub: local-fra, resource: sockets }
            exp_annotations:
              summary: local-fra uses 72% of its sockets
              runbook_url: docs/operation/RUNBOOKS.md#hubsaturated

  - name: a hub sheds writes for minutes, and another one only during a burst
    interval: 1m
    input_series:
      - {
          series: 'federation_requests_shed_total{region="eu-west", hub="local-lon", stage="hub", priority="write"}',
          values: 0+600x15,
        }
      - {
          series: 'federation_requests_shed_total{region="eu-west", hub="local-lon", stage="edge", priority="write"}',
          values: 0+2400x15,
        }
      - {
          series: 'federation_requests_shed_total{region="eu-west", hub="local-fra", stage="hub", priority="listing"}',
          values: 0+0x8 900+0x6,
        }
    alert_rule_test:
      - { eval_time: 4m, alertname: HubSheddingLoad, exp_alerts: [] }
      - eval_time: 14m
        alertname: HubSheddingLoad
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon, priority: write }
            exp_annotations:
              summary: local-lon or its edge is overloaded, and refuses 50 requests a second of the class write
              runbook_url: docs/operation/RUNBOOKS.md#hubsheddingload

  - name: the strong store of a group is nearly full, which would refuse writes
    interval: 1m
    input_series:
      - { series: 'federation_limit_used{region="eu-west", hub="local-lon", limit="consensus_bytes"}', values: 80+0x30 }
      - { series: 'federation_limit_max{region="eu-west", hub="local-lon", limit="consensus_bytes"}', values: 100+0x30 }
    alert_rule_test:
      - eval_time: 20m
        alertname: HubSaturated
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon, resource: memory, limit: consensus_bytes }
            exp_annotations:
              summary: local-lon uses 80% of its memory (consensus_bytes)
              runbook_url: docs/operation/RUNBOOKS.md#hubsaturated

  - name: a hub that soon takes no cluster any more
    interval: 1m
    input_series:
      - { series: 'federation_limit_used{region="eu-west", hub="local-lon", limit="clusters"}', values: 95+0x20 }
      - { series: 'federation_limit_max{region="eu-west", hub="local-lon", limit="clusters"}', values: 100+0x20 }
      - { series: 'federation_limit_used{region="eu-west", hub="local-fra", limit="clusters"}', values: 60+0x20 }
      - { series: 'federation_limit_max{region="eu-west", hub="local-fra", limit="clusters"}', values: 100+0x20 }
    alert_rule_test:
      - { eval_time: 9m, alertname: HubFull, exp_alerts: [] }
      - eval_time: 15m
        alertname: HubFull
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon, limit: clusters }
            exp_annotations:
              summary: local-lon has 95% of the clusters that it may have
              runbook_url: docs/operation/RUNBOOKS.md#hubfull

  - name: a catalog at 80 % raises one alert, however many hubs report it
    interval: 1m
    input_series:
      - {
          series: 'federation_limit_used{region="eu-west", hub="local-lon", limit="catalog_space"}',
          values: 79+0x14 80+0x20,
        }
      - { series: 'federation_limit_max{region="eu-west", hub="local-lon", limit="catalog_space"}', values: 100+0x35 }
      - {
          series: 'federation_limit_used{region="us-east", hub="local-nyc", limit="catalog_space"}',
          values: 79+0x14 80+0x20,
        }
      - { series: 'federation_limit_max{region="us-east", hub="local-nyc", limit="catalog_space"}', values: 100+0x35 }
    alert_rule_test:
      - { eval_time: 14m, alertname: CatalogNearlyFull, exp_alerts: [] }
      - eval_time: 30m
        alertname: CatalogNearlyFull
        exp_alerts:
          - exp_labels: { severity: ticket, limit: catalog_space }
            exp_annotations:
              summary: The federation uses 80% of its catalog_space
              runbook_url: docs/operation/RUNBOOKS.md#catalognearlyfull

  - name: a drain that nobody ended, and one that an update ends
    interval: 1m
    input_series:
      - { series: 'federation_draining{region="eu-west", hub="local-lon"}', values: 1+0x150 }
      - { series: 'federation_draining{region="eu-west", hub="local-fra"}', values: 1+0x20 0+0x130 }
    alert_rule_test:
      - { eval_time: 30m, alertname: HubLeftDrained, exp_alerts: [] }
      - eval_time: 130m
        alertname: HubLeftDrained
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west, hub: local-lon }
            exp_annotations:
              summary: "local-lon has been drained for 2 hours: forgotten?"
              runbook_url: docs/operation/RUNBOOKS.md#hubleftdrained

  - name: hubs that are well below their own limits, and together near that of an isolate
    interval: 1m
    input_series:
      - { series: 'federation_memory_bytes{region="eu-west", hub="regional-eu", part="own"}', values: 40000000x30 }
      - { series: 'federation_memory_bytes{region="eu-west", hub="local-lon", part="own"}', values: 40000000x30 }
      - { series: 'federation_memory_bytes{region="eu-west", hub="regional-eu", part="shared"}', values: 10000000x30 }
      - { series: 'federation_memory_bytes{region="eu-west", hub="local-lon", part="shared"}', values: 10000000x30 }
      - { series: 'federation_memory_bytes{region="us-east", hub="regional-us", part="own"}', values: 10000000x30 }
      - { series: 'federation_memory_bytes{region="us-east", hub="local-nyc", part="own"}', values: 10000000x30 }
      - { series: 'federation_memory_bytes{region="us-east", hub="regional-us", part="shared"}', values: 40000000x30 }
      - { series: 'federation_memory_bytes{region="us-east", hub="local-nyc", part="shared"}', values: 30000000x30 }
    promql_expr_test:
      - expr: region:hub_memory_bytes:sum
        eval_time: 20m
        exp_samples:
          - { labels: 'region:hub_memory_bytes:sum{region="eu-west"}', value: 110000000 }
          - { labels: 'region:hub_memory_bytes:sum{region="us-east"}', value: 80000000 }
    alert_rule_test:
      - { eval_time: 5m, alertname: RegionMemoryHigh, exp_alerts: [] }
      - eval_time: 20m
        alertname: RegionMemoryHigh
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west }
            exp_annotations:
              summary: The hubs of eu-west take 104.9MiB of memory together, and an isolate has 128 MiB
              runbook_url: docs/operation/RUNBOOKS.md#regionmemoryhigh
