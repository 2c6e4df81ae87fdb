# Run by `promtool test rules`. Each alert fires in one test and stays quiet in another.
rule_files: [recording.yml, alerts.yml]
evaluation_interval: 1m

tests:
  - name: an edge that is away for longer than a deploy takes
    interval: 1m
    input_series:
      - { series: 'up{job="mpreg", region="eu-west", instance="eu"}', values: 1+0x5 0+0x10 }
      - { series: 'up{job="mpreg", region="us-east", instance="us"}', values: 1+0x5 0 0 1+0x8 }
    alert_rule_test:
      - { eval_time: 8m, alertname: EdgeDown, exp_alerts: [] }
      - eval_time: 10m
        alertname: EdgeDown
        exp_alerts:
          - exp_labels: { severity: page, job: mpreg, region: eu-west, instance: eu }
            exp_annotations:
              summary: The edge of eu-west has not answered for 3 minutes
              runbook_url: docs/operation/RUNBOOKS.md#edgedown

  - name: 2 % of the requests fail in one region, and in another nothing but the health checks of drained hubs
    interval: 1m
    input_series:
      - { series: 'edge_requests_total{region="eu-west", route="/api/route", status="2xx"}', values: 0+980x80 }
      - { series: 'edge_requests_total{region="eu-west", route="/api/route", status="5xx"}', values: 0+20x80 }
      - { series: 'edge_requests_total{region="us-east", route="/api/route", status="2xx"}', values: 0+980x80 }
      - { series: 'edge_requests_total{region="us-east", route="/health", status="5xx"}', values: 0+20x80 }
    alert_rule_test:
      - eval_time: 70m
        alertname: EdgeErrorsBurnFast
        exp_alerts:
          - exp_labels: { severity: page, region: eu-west }
            exp_annotations:
              summary: 2% of the requests to eu-west fail
              runbook_url: docs/operation/RUNBOOKS.md#edgeerrorsburnfast

  - name: a service that answers 500 through the proxy is no failure of the edge, neither fast nor slowly
    interval: 5m
    input_series:
      - { series: 'edge_requests_total{region="eu-west", route="/api/route", status="2xx"}', values: 0+1000x900 }
      - { series: 'edge_requests_total{region="eu-west", route="/proxy/:service/*", status="2xx"}', values: 0+500x900 }
      - { series: 'edge_requests_total{region="eu-west", route="/proxy/:service/*", status="5xx"}', values: 0+500x900 }
      - { series: 'edge_requests_total{region="eu-west", route="/proxy/:service", status="5xx"}', values: 0+500x900 }
      - { series: 'edge_proxy_attempts_total{region="eu-west", outcome="answered"}', values: 0+500x900 }
      - { series: 'edge_proxy_attempts_total{region="eu-west", outcome="erred"}', values: 0+1000x900 }
    alert_rule_test:
      - { eval_time: 70m, alertname: EdgeErrorsBurnFast, exp_alerts: [] }
      - { eval_time: 74h, alertname: EdgeErrorsBurnSlowly, exp_alerts: [] }
      - { eval_time: 70m, alertname: ClustersDoNotAnswer, exp_alerts: [] }

  - name: clusters that the proxy asks are not there in one region; in another one was restarted
    interval: 1m
    input_series:
      - { series: 'edge_proxy_attempts_total{region="eu-west", outcome="answered"}', values: 0+90x40 }
      - { series: 'edge_proxy_attempts_total{region="eu-west", outcome="unsent"}', values: 0+6x40 }
      - { series: 'edge_proxy_attempts_total{region="eu-west", outcome="failed"}', values: 0+4x40 }
      - { series: 'edge_proxy_attempts_total{region="eu-west", outcome="late"}', values: 0+50x40 }
      - { series: 'edge_proxy_attempts_total{region="us-east", outcome="answered"}', values: 0+90x40 }
      - { series: 'edge_proxy_attempts_total{region="us-east", outcome="unsent"}', values: 0+0x10 0+50x2 100+0x28 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ClustersDoNotAnswer, exp_alerts: [] }
      - eval_time: 35m
        alertname: ClustersDoNotAnswer
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west }
            exp_annotations:
              summary: 10% of the proxy attempts in eu-west get no response
              runbook_url: docs/operation/RUNBOOKS.md#clustersdonotanswer

  - name: a burst of errors that is over pages nobody
    interval: 1m
    input_series:
      - { series: 'edge_requests_total{region="eu-west", route="/api/route", status="2xx"}', values: 0+1000x80 }
      - {
          series: 'edge_requests_total{region="eu-west", route="/api/route", status="5xx"}',
          values: 0+0x20 0+500x4 2000+0x55,
        }
    alert_rule_test:
      - { eval_time: 60m, alertname: EdgeErrorsBurnFast, exp_alerts: [] }

  - name: 5 of 100 routing questions take seconds in one region; a watch takes long everywhere
    interval: 1m
    input_series:
      - {
          series: 'edge_request_duration_seconds_bucket{region="eu-west", route="/api/route", le="1"}',
          values: 0+95x40,
        }
      - {
          series: 'edge_request_duration_seconds_bucket{region="eu-west", route="/api/route", le="2.5"}',
          values: 0+100x40,
        }
      - {
          series: 'edge_request_duration_seconds_bucket{region="eu-west", route="/api/route", le="+Inf"}',
          values: 0+100x40,
        }
      - {
          series: 'edge_request_duration_seconds_bucket{region="us-east", route="/api/route", le="1"}',
          values: 0+100x40,
        }
      - {
          series: 'edge_request_duration_seconds_bucket{region="us-east", route="/api/route", le="+Inf"}',
          values: 0+100x40,
        }
      - { series: 'edge_request_duration_seconds_bucket{region="us-east", route="/api/watch", le="1"}', values: 0+0x40 }
      - {
          series: 'edge_request_duration_seconds_bucket{region="us-east", route="/api/watch", le="+Inf"}',
          values: 0+100x40,
        }
    alert_rule_test:
      - { eval_time: 10m, alertname: EdgeSlow, exp_alerts: [] }
      - eval_time: 30m
        alertname: EdgeSlow
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west }
            exp_annotations:
              summary: 1 in 100 route requests to eu-west takes 2.2s or longer
              runbook_url: docs/operation/RUNBOOKS.md#edgeslow

  - name: clients are turned away in one region; in another they ask for services that do not exist
    interval: 1m
    input_series:
      - { series: 'edge_requests_total{region="eu-west", route="/api/route", status="2xx"}', values: 0+90x30 }
      - { series: 'edge_requests_total{region="eu-west", route="/api/route", status="5xx"}', values: 0+10x30 }
      - {
          series: 'routing_decisions_total{region="eu-west", outcome="no_eligible_cluster", source="none"}',
          values: 0+10x30,
        }
      - { series: 'edge_requests_total{region="us-east", route="/api/route", status="2xx"}', values: 0+90x30 }
      - {
          series: 'routing_decisions_total{region="us-east", outcome="service_unknown", source="none"}',
          values: 0+10x30,
        }
    alert_rule_test:
      - { eval_time: 9m, alertname: NoClusterForService, exp_alerts: [] }
      - eval_time: 20m
        alertname: NoClusterForService
        exp_alerts:
          - exp_labels: { severity: ticket, region: eu-west }
            exp_annotations:
              summary: "10% of the clients that ask eu-west get no route, because no cluster is eligible"
              runbook_url: docs/operation/RUNBOOKS.md#noclusterforservice

  - name: nobody in a group has a quorum; in another one only the cut-off hub has none
    interval: 1m
    input_series:
      - { series: 'consensus_has_quorum{group="eu-west", hub="regional-eu"}', values: 1+0x5 0+0x10 }
      - { series: 'consensus_has_quorum{group="eu-west", hub="local-lon"}', values: 1+0x5 0+0x10 }
      - { series: 'consensus_has_quorum{group="global", hub="regional-eu"}', values: 0+0x15 }
      - { series: 'consensus_has_quorum{group="global", hub="global-hub"}', values: 1+0x15 }
    alert_rule_test:
      - { eval_time: 7m, alertname: GroupWithoutQuorum, exp_alerts: [] }
      - eval_time: 10m
        alertname: GroupWithoutQuorum
        exp_alerts:
          - exp_labels: { severity: page, group: eu-west }
            exp_annotations:
              summary: "The group eu-west cannot write: too few of its voters are reachable"
              runbook_url: docs/operation/RUNBOOKS.md#groupwithoutquorum

  - name: a cluster that is down for every hub, and one that only a cut-off hub sees down
    interval: 1m
    input_series:
      - {
          series: 'traffic_cluster_up{hub="eu", namespace="default", service="web", cluster_id="london"}',
          values: 1 0+0x9,
        }
      - {
          series: 'traffic_cluster_up{hub="us", namespace="default", service="web", cluster_id="london"}',
          values: 1 0+0x9,
        }
      - {
          series: 'traffic_cluster_up{hub="eu", namespace="default", service="web", cluster_id="ohio"}',
          values: 1 0+0x9,
        }
      - {
          series: 'traffic_cluster_up{hub="us", namespace="default", service="web", cluster_id="ohio"}',
          values: 1+0x10,
        }
    alert_rule_test:
      - { eval_time: 3m, alertname: ClusterDown, exp_alerts: [] }
      - eval_time: 5m
        alertname: ClusterDown
        exp_alerts:
          - exp_labels: { severity: ticket, namespace: default, service: web, cluster_id: london }
            exp_annotations:
              summary: Cluster london of web has been down for 3 minutes
              runbook_url: docs/operation/RUNBOOKS.md#clusterdown

  - name: a quarter of a service's answers are errors, while a quiet service has one error a minute
    interval: 1m
    input_series:
      - {
          series: 'traffic_requests_total{region="eu-west", namespace="default", service="web", status="2xx"}',
          values: 0+300x20,
        }
      - {
          series: 'traffic_requests_total{region="us-east", namespace="default", service="web", status="5xx"}',
          values: 0+0x5 100+100x15,
        }
      - {
          series: 'traffic_requests_total{region="eu-west", namespace="default", service="wiki", status="5xx"}',
          values: 0+1x20,
        }
    alert_rule_test:
      - { eval_time: 5m, alertname: ServiceFailing, exp_alerts: [] }
      - eval_time: 15m
        alertname: ServiceFailing
        exp_alerts:
          - exp_labels: { severity: page, namespace: default, service: web }
            exp_annotations:
              summary: 25% of the requests to web fail
              runbook_url: docs/operation/RUNBOOKS.md#servicefailing

  - name: a region and a node that were stopped on purpose page nobody, but a dead node of the same region does
    interval: 1m
    input_series:
      - { series: 'up{job="mpreg", region="eu-west"}', values: 1 0+0x10 }
      - { series: 'up{job="mpreg", region="us-east", hub="b"}', values: 1 0+0x10 }
      - { series: 'up{job="mpreg", region="us-east", hub="c"}', values: 1 0+0x10 }
      - { series: 'federation_planned_stop{region="us-east", hub="a", of_region="eu-west"}', values: _ 1+0x10 }
      - {
          series: 'federation_planned_stop{region="us-east", hub="a", of_region="us-east", of_hub="b"}',
          values: _ 1+0x10,
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: EdgeDown
        exp_alerts:
          - exp_labels: { severity: page, job: mpreg, region: us-east, hub: c }
            exp_annotations:
              summary: The edge of us-east has not answered for 3 minutes
              runbook_url: docs/operation/RUNBOOKS.md#edgedown

  - name: the refusals of a region that is shut down, and of a service in maintenance, page nobody, also afterwards
    interval: 1m
    input_series:
      - { series: 'edge_requests_total{region="eu-west", route="/api/route", status="2xx"}', values: 0+0x20 100+100x40 }
      - {
          series: 'edge_requests_total{region="eu-west", route="/api/route", status="5xx"}',
          values: 0+100x20 2000+0x40,
        }
      - { series: 'federation_draining{region="eu-west", hub="a"}', values: 1+0x20 0+0x40 }
      - { series: 'traffic_requests_total{namespace="a", service="web", status="5xx"}', values: 0+100x20 2000+0x40 }
      - { series: 'traffic_service_in_maintenance{namespace="a", service="web"}', values: 1+0x20 stale }
    alert_rule_test:
      - { eval_time: 15m, alertname: EdgeErrorsBurnFast, exp_alerts: [] }
      - { eval_time: 35m, alertname: EdgeErrorsBurnFast, exp_alerts: [] }
      - { eval_time: 15m, alertname: ServiceFailing, exp_alerts: [] }
      - { eval_time: 24m, alertname: ServiceFailing, exp_alerts: [] }
