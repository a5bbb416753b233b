{{/*
The keys that make the pods one cluster, as a voter has them. `settings` cannot change these.
Kubernetes fills in $(POD_NAME) and $(POD_INDEX).
*/}}
{{- define "highwater.ownSettings" -}}
{{- $domain := include "highwater.domain" . }}
{{- $host := printf "$(POD_NAME).%s" $domain }}
{{- $between := ternary "SSL" "PLAINTEXT" (ne .Values.tls.secret "") }}
{{- $voters := list }}
{{- range until (int .Values.voters) }}
  {{- $voters = append $voters (printf "%d@%s-%d.%s:9093" . $.Release.Name . $domain) }}
{{- end }}
{{- $bound := "CLIENT://:9092,BROKER://:9094" }}
{{- $advertised := printf "CLIENT://%s:9092,BROKER://%s:9094" $host $host }}
{{- $protocols := printf "CLIENT:%s,BROKER:%s" (.Values.clientProtocol | default $between) $between }}
{{- range .Values.extraListeners }}
  {{- $bound = printf "%s,%s://:%d" $bound .name (int .port) }}
  {{- $advertised = printf "%s,%s://%s" $advertised .name (replace "{id}" "$(POD_INDEX)" .advertised) }}
  {{- $protocols = printf "%s,%s:%s" $protocols .name .protocol }}
{{- end }}
node.id: $(POD_INDEX)
process.roles: broker,controller
controller.quorum.voters: {{ join "," $voters }}
controller.listener.names: CONTROLLER
inter.broker.listener.name: BROKER
listeners: {{ $bound }},CONTROLLER://:9093
advertised.listeners: {{ $advertised }},CONTROLLER://{{ $host }}:9093
listener.security.protocol.map: {{ $protocols }},CONTROLLER:{{ $between }}
log.dirs: /var/lib/kafka/data
http.listener: {{ include "highwater.httpScheme" . }}://:9644
{{- if (.Values.schemaRegistry).enabled }}
schema.registry.listener: {{ include "highwater.registryScheme" . }}://:8081
{{- end }}
{{- end }}

{{/* These follow `voters` and not `replicas`, so that scaling restarts no pod. */}}
{{- define "highwater.defaultSettings" -}}
{{- $copies := min 3 .Values.voters }}
{{- $inSync := min 2 .Values.voters }}
default.replication.factor: {{ $copies }}
min.insync.replicas: {{ $inSync }}
offsets.topic.replication.factor: {{ $copies }}
transaction.state.log.replication.factor: {{ $copies }}
transaction.state.log.min.isr: {{ $inSync }}
share.coordinator.state.topic.replication.factor: {{ $copies }}
share.coordinator.state.topic.min.isr: {{ $inSync }}
{{- if .Values.tls.secret }}
ssl.keystore.type: PEM
ssl.keystore.location: {{ printf "/etc/highwater/tls/%s" .Values.tls.keystore | quote }}
ssl.truststore.type: PEM
ssl.truststore.location: {{ printf "/etc/highwater/tls/%s" .Values.tls.truststore | quote }}
listener.name.broker.ssl.client.auth: required
listener.name.controller.ssl.client.auth: required
{{- end }}
{{- range $value, $key := dict "url" "backup.url" "endpoint" "backup.s3.endpoint" "region" "backup.s3.region" }}
{{- with get ($.Values.backup | default dict) $value }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* `secretSettings`, and the Secrets of `backup`. */}}
{{- define "highwater.secretSettings" -}}
{{- $all := dict }}
{{- with (.Values.backup).secret }}
  {{- $_ := set $all "backup.s3.access.key.id" (dict "name" . "key" "AWS_ACCESS_KEY_ID") }}
  {{- $_ := set $all "backup.s3.secret.access.key" (dict "name" . "key" "AWS_SECRET_ACCESS_KEY") }}
{{- end }}
{{- with (.Values.backup).encryptionSecret }}
  {{- $_ := set $all "backup.encryption.key" (dict "name" . "key" "key") }}
{{- end }}
{{- merge (deepCopy .Values.secretSettings) $all | toYaml }}
{{- end }}

{{/* The variable of a key. HIGHWATER_… wins over any KAFKA_… that the image or `env` sets. */}}
{{- define "highwater.variable" -}}
HIGHWATER_{{ . | upper | replace "_" "__" | replace "-" "___" | replace "." "_" }}
{{- end }}

{{/* All settings, as entries of a container's `env`. */}}
{{- define "highwater.settingsEnv" -}}
{{- range $key, $value := include "highwater.ownSettings" . | fromYaml }}
- name: {{ include "highwater.variable" $key }}
  value: {{ $value | quote }}
{{- end }}
{{- $settings := include "highwater.defaultSettings" . | fromYaml }}
{{- range $key, $value := .Values.settings }}
  {{- $_ := set $settings $key $value }}
{{- end }}
{{- $secrets := include "highwater.secretSettings" . | fromYaml }}
{{- range $key, $value := $settings }}
{{- if not (hasKey $secrets $key) }}
{{- /* Helm would print a large number as 1e+09, and Kubernetes would expand $(…) and $$. */}}
{{- $text := ternary $value (toJson $value) (kindIs "string" $value) }}
- name: {{ include "highwater.variable" $key }}
  value: {{ replace "$" "$$" $text | toJson }}
{{- end }}
{{- end }}
{{- range $key, $source := $secrets }}
- name: {{ include "highwater.variable" $key }}
  valueFrom:
    secretKeyRef: {{ toJson $source }}
{{- end }}
{{- end }}
