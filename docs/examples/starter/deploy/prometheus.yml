global:
  scrape_interval: 15s
  evaluation_interval: 15s

# On a host without the project, copy this file there. If it is missing, Prometheus silently runs without alerts, so
# run "promtool check config" first.
rule_files:
  - /opt/app/node_modules/metalraft/host/deploy/chart/files/alerts.yaml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  # The alerts need one job for each cluster, with "metalraft" in its name.
  - job_name: metalraft-app
    static_configs:
      # nginx-metrics.conf serves this port.
      - targets: ["10.0.0.1:9201", "10.0.0.2:9201", "10.0.0.3:9201"]
