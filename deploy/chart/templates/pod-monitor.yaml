{{- with .Values.metrics.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $.Release.Name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (include "highwater.labels" $ | fromYaml) .labels | toYaml | nindent 4 }}
spec:
  # The rules and the dashboard in deploy/monitoring look for the job highwater.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "highwater.selector" $ | nindent 6 }}
  podMetricsEndpoints:
    {{- $own := dict "port" "http" "path" "/metrics" "scheme" (include "highwater.httpScheme" $) }}
    - {{- merge $own .endpoint | toYaml | nindent 6 }}
{{- end }}
{{- end }}
