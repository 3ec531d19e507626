{{- /* Only loomcache.automaticThreads and the pods of an older chart read it, so an upgrade leaves it as it is. */ -}}
{{- $name := include "loomcache.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
{{- $before := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" dict }}
data: {{- $before | default (include "loomcache.settings" . | fromYaml) | toYaml | nindent 2 }}
