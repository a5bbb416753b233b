apiVersion: 1
providers:
  - name: highwater
    type: file
    options:
      path: /etc/grafana/dashboards
