groups:
  # Each hub's utilisation, from 0 to 1. The budgets are explained in docs/operation/MONITORING.md#when-to-scale
  - name: saturation
    rules:
      - record: hub:saturation:ratio
        labels: { resource: requests }
        expr: max by (region, hub) (rate(federation_requests_total[5m]) + rate(federation_frames_received_total[5m])) / 1000
      - record: hub:saturation:ratio
        labels: { resource: storage }
        expr: max by (region, hub) (rate(storage_transactions_total[5m])) / 500
      - record: hub:saturation:ratio
        labels: { resource: memory }
        expr: |
          max by (region, hub, limit) (
              federation_limit_used{limit=~"memory_bytes|records|record_bytes|origins|state_(records|bytes|keys)|consensus_(keys|bytes|leases)|max_gossip_messages|metric_series"}
            / federation_limit_max
          )
      - record: hub:saturation:ratio
        labels: { resource: sockets }
        expr: max by (region, hub) (federation_limit_used{limit="sockets"} / federation_limit_max)
      - { record: hub:saturation:threshold, labels: { resource: requests }, expr: vector(0.80) }
      - { record: hub:saturation:threshold, labels: { resource: storage }, expr: vector(0.80) }
      - { record: hub:saturation:threshold, labels: { resource: memory }, expr: vector(0.75) }
      - { record: hub:saturation:threshold, labels: { resource: sockets }, expr: vector(0.70) }

  # Estimated bytes of all hubs of a region, which may run in one isolate: 20 MB for the code, each hub's own memory, and their shared memory
  # counted once. GET /api/status reports the same value as region_memory.
  - name: region-memory
    rules:
      - record: region:hub_memory_bytes:sum
        expr: |
          20e6
            + sum by (region) (max by (region, hub) (federation_memory_bytes{part="own"}))
            + max by (region) (federation_memory_bytes{part="shared"})

  # Share of requests that an edge answered with 5xx. Excludes /health, which is 503 for a drained hub, and proxied responses,
  # which edge_proxy_attempts_total covers.
  - name: edge-errors
    rules:
      - record: region:edge_errors:ratio_rate5m
        expr: |
          sum by (region) (rate(edge_requests_total{status=~"5..", route!~"/health|/proxy/.*"}[5m]))
            / sum by (region) (rate(edge_requests_total{route!~"/health|/proxy/.*"}[5m]))
      - record: region:edge_errors:ratio_rate30m
        expr: |
          sum by (region) (rate(edge_requests_total{status=~"5..", route!~"/health|/proxy/.*"}[30m]))
            / sum by (region) (rate(edge_requests_total{route!~"/health|/proxy/.*"}[30m]))
      - record: region:edge_errors:ratio_rate1h
        expr: |
          sum by (region) (rate(edge_requests_total{status=~"5..", route!~"/health|/proxy/.*"}[1h]))
            / sum by (region) (rate(edge_requests_total{route!~"/health|/proxy/.*"}[1h]))
      - record: region:edge_errors:ratio_rate6h
        expr: |
          sum by (region) (rate(edge_requests_total{status=~"5..", route!~"/health|/proxy/.*"}[6h]))
            / sum by (region) (rate(edge_requests_total{route!~"/health|/proxy/.*"}[6h]))
      - record: region:edge_errors:ratio_rate3d
        expr: |
          sum by (region) (rate(edge_requests_total{status=~"5..", route!~"/health|/proxy/.*"}[3d]))
            / sum by (region) (rate(edge_requests_total{route!~"/health|/proxy/.*"}[3d]))

  # Hubs and regions that were stopped or removed on purpose, with the labels of their own targets. A region has no `hub`.
  - name: planned-work
    rules:
      - record: hub:planned_stop:max
        expr: |
          max by (region, hub) (
            label_replace(label_replace(
              max by (of_region, of_hub) (federation_planned_stop),
              "region", "$1", "of_region", "(.*)"), "hub", "$1", "of_hub", "(.*)")
          )
      # Present while all hubs of a region are drained, stopped or removed.
      - record: region:out_of_service:max
        expr: (min by (region) (federation_draining) == 1) or max by (region) (hub:planned_stop:max{hub=""})
