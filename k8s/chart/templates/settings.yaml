{{- /* Only pods of an older chart read it, until they are replaced. The next upgrade looks it up. */ -}}
{{- $name := include "loomcache.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
data: {{- include "loomcache.settings" . | trim | nindent 2 }}
