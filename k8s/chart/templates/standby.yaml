{{- with .Values.standby.source }}
{{- $standby := $.Values.standby }}
{{- $labels := print (include "loomcache.jobLabels" $) "\napp.kubernetes.io/component: standby" }}
{{- $env := list (dict "name" "TMPDIR" "value" "/work") }}
{{- $mounts := list (dict "name" "work" "mountPath" "/work") }}
{{- $volumes := list (dict "name" "work" "emptyDir" dict) }}
{{- with $standby.existingSecret }}
  {{- $password := dict "secretKeyRef" (dict "name" . "key" "password") }}
  {{- $env = append $env (dict "name" "LOOMADMIN_SOURCE_PASSWORD" "valueFrom" $password) }}
  {{- $mounts = append $mounts (dict "name" "source" "mountPath" "/etc/loomcache/source" "readOnly" true) }}
  {{- $volumes = append $volumes (dict "name" "source" "secret" (dict "secretName" .)) }}
{{- end }}
{{- $job := dict "root" $ "restartPolicy" "Always" "args" (list "follow" .) "env" $env "mounts" $mounts "volumes" $volumes }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "loomcache.name" $ }}-standby
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" $ | nindent 4 }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec: {{- include "loomcache.adminPod" $job | nindent 6 }}
{{- end }}
