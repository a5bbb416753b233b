global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yaml

scrape_configs:
  # The alert rules and the dashboard rely on this name.
  - job_name: highwater
    static_configs:
      - targets: ['highwater-1:9644', 'highwater-2:9644', 'highwater-3:9644']
