{{- with .Values.restore }}
{{- if .point }}
{{- $options := list "--archive" .archive "--point" .point "--old-data" (.oldData | default "keep") }}
{{- $options = concat $options (list "--brokers" (until (int $.Values.replicas) | join ",")) (.options | default list) }}
{{- /* A Job cannot be changed, so other values make new ones, which go on where these have stopped. */}}
{{- $attempt := toJson $.Values | sha256sum | trunc 4 }}
{{- $labels := dict "app.kubernetes.io/name" "highwater-restore" "app.kubernetes.io/instance" $.Release.Name }}
{{- range $id := until (int $.Values.replicas) }}
---
# Restores one node's volume. It has no probes, and may take as long as it needs.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name | trunc 45 | trimSuffix "-" }}-restore-{{ $id }}-{{ $attempt }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (deepCopy $labels) (include "highwater.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{- merge (deepCopy $labels) $.Values.podLabels | toYaml | nindent 8 }}
      {{- with $.Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      # A pod that has failed stays, with its log.
      restartPolicy: Never
      {{- include "highwater.podBasics" $ | nindent 6 }}
      {{- range $field := list "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      containers:
        - name: highwater
          {{- include "highwater.image" $ | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              {{- include "highwater.chooseRoles" $ | nindent 14 }}
              exec highwater backup restore "$@"
            - sh
            {{- range $options }}
            - {{ replace "$" "$$" . | toJson }}
            {{- end }}
          env:
            - name: POD_NAME
              value: {{ $.Release.Name }}-{{ $id }}
            - name: POD_INDEX
              value: {{ quote $id }}
            {{- include "highwater.env" $ | nindent 12 }}
          {{- include "highwater.containerBasics" $ | nindent 10 }}
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-{{ $.Release.Name }}-{{ $id }} } }
        {{- include "highwater.volumes" $ | nindent 8 }}
{{- end }}
{{- end }}
{{- end }}
