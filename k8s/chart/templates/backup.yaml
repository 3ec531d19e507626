{{- $name := include "loomcache.name" . }}
{{- if .Values.backup.enabled }}
{{- $s3 := .Values.backup.s3 }}
{{- $continuous := .Values.backup.continuous }}
{{- $job := dict "root" . "restartPolicy" (ternary "Always" "Never" $continuous) }}
{{- $keep := toString (int .Values.backup.keep) }}
{{- $args := list "backup" "--name" $name "--keep" $keep "--into" }}
{{- if $continuous }}
  {{- $args = list "backup" "--continuous" "--name" $name "--keep-for" (print $keep "d") "--into" }}
{{- end }}
{{- if $s3.bucket }}
  {{- $place := printf "s3:%s/%s" $s3.bucket (trimAll "/" $s3.prefix) | trimSuffix "/" }}
  {{- $_ := set $job "args" (concat $args (list $place "--rclone" "/work/rclone")) }}
  {{- $env := list }}
  {{- range $variable, $value := dict "TMPDIR" "/work" "SSL_CERT_FILE" "/work/ca-certificates.crt" "RCLONE_CONFIG" "/dev/null"
      "RCLONE_CONFIG_S3_TYPE" "s3" "RCLONE_CONFIG_S3_PROVIDER" $s3.provider "RCLONE_CONFIG_S3_ENDPOINT" $s3.endpoint
      "RCLONE_CONFIG_S3_REGION" $s3.region "RCLONE_CONFIG_S3_NO_CHECK_BUCKET" "true" }}
    {{- if $value }}{{ $env = append $env (dict "name" $variable "value" $value) }}{{ end }}
  {{- end }}
  {{- range list "access-key-id" "secret-access-key" }}
    {{- $source := dict "secretKeyRef" (dict "name" $s3.existingSecret "key" .) }}
    {{- $env = append $env (dict "name" (printf "RCLONE_CONFIG_S3_%s" (upper . | replace "-" "_")) "valueFrom" $source) }}
  {{- end }}
  {{- $_ = set $job "env" $env }}
  {{- $_ = set $job "mounts" (list (dict "name" "work" "mountPath" "/work")) }}
  {{- $_ = set $job "volumes" (list (dict "name" "work" "emptyDir" dict)) }}
{{- else }}
  {{- $claim := dict "claimName" (.Values.backup.volume.existingClaim | default (printf "%s-backups" $name)) }}
  {{- $_ := set $job "args" (append $args "/backups") }}
  {{- $_ = set $job "env" (list (dict "name" "TMPDIR" "value" "/work")) }}
  {{- $_ = set $job "mounts" (list (dict "name" "backups" "mountPath" "/backups") (dict "name" "work" "mountPath" "/work")) }}
  {{- $_ = set $job "volumes" (list (dict "name" "backups" "persistentVolumeClaim" $claim) (dict "name" "work" "emptyDir" dict)) }}
{{- end }}
{{- if $continuous }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-backup
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: {{- include "loomcache.backupLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "loomcache.backupLabels" . | nindent 8 }}
    spec: {{- include "loomcache.backupPod" $job | nindent 6 }}
{{- else }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: {{ quote .Values.backup.timeZone }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that hangs would hold back all later ones.
      activeDeadlineSeconds: {{ mul .Values.backup.maxAgeHours 3600 }}
      template:
        metadata:
          labels: {{- include "loomcache.jobLabels" . | nindent 12 }}
        spec: {{- include "loomcache.backupPod" $job | nindent 10 }}
{{- end }}
{{- if not (or $s3.bucket .Values.backup.volume.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backups
  namespace: {{ .Release.Namespace | quote }}
  # Not the servers' labels, by which their volumes are selected for deletion.
  labels: {{- include "loomcache.jobLabels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.volume.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ quote .Values.backup.volume.size }}
{{- end }}
{{- end }}
