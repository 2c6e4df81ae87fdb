# An example for Prometheus 2.42 or later, which discovers all edges through one. Set its address, and put a token beside this file.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files:
  - rules/recording.yml
  - rules/alerts.yml

scrape_configs:
  - job_name: mpreg
    honor_labels: true # an edge says itself which region and hub a series is of
    authorization: { type: Bearer, credentials_file: viewer.token } # mpreg token --role viewer
    http_sd_configs:
      - url: http://127.0.0.1:8080/sd/prometheus?kind=edge # any edge of yours
        authorization: { type: Bearer, credentials_file: viewer.token } # the same
