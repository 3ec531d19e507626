{{- $name := include "loomcache.name" . }}
{{- if .Values.metrics.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
    {{- with .Values.metrics.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "loomcache.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - {port: http, path: /metrics, interval: 15s, scrapeTimeout: 10s}
  podTargetLabels: [app.kubernetes.io/name]
{{- end }}
{{- if .Values.metrics.alerts }}
{{- $namespace := printf "namespace=%q" .Release.Namespace }}
{{- $ours := printf "{%s,job=\"%s-headless\"}" $namespace $name }}
{{- $hours := int .Values.backup.maxAgeHours }}
{{- $groups := (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
{{- /* The rules are limited to this release, so that two releases do not alert twice. */}}
{{- range (first $groups).rules }}
  {{- $expr := regexReplaceAll "loomcache_[a-z_]+" .expr (printf "${0}%s" $ours) | replace "}{" "," }}
  {{- $expr = regexReplaceAll "\\{(\\w+=~\"[a-z-]*)\\.\\*loomcache" $expr (printf "{%s,${1}%s" $namespace $name) }}
  {{- $_ := set . "expr" (replace "26 * 3600" (printf "%d * 3600" $hours) $expr) }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
    {{- with .Values.metrics.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
    {{- if .Values.backup.enabled }}
    - name: loomcache-scheduled-backups
      rules:
        - alert: LoomCacheBackupMissing
          expr: >-
            count by (namespace, job) (last_over_time(loomcache_ready{{ $ours }}[1h])) unless
            max by (namespace, job) (last_over_time(loomcache_last_backup_timestamp_seconds{{ $ours }}[1h])) > 0
          for: {{ $hours }}h
          labels:
            severity: warning
          annotations:
            summary: Backups are scheduled, but none has ever succeeded.
            description: Read the log of the {{ ternary "Deployment" "last job of the CronJob" .Values.backup.continuous }} {{ $name }}-backup.
    {{- end }}
{{- end }}
{{- if .Values.metrics.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  loomcache.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
