{{- $name := include "loomcache.name" . }}
{{- if not .Values.auth.existingSecret }}
{{- $before := lookup "v1" "Secret" .Release.Namespace (printf "%s-password" $name) | dig "data" "password" "" }}
{{- if and .Release.IsUpgrade (not $before) (not .Values.auth.password) }}
{{- fail (printf "cannot read the password in the Secret %s-password, and a new one would lock the clients out: give auth.password or auth.existingSecret" $name) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-password
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and so does their password.
    helm.sh/resource-policy: keep
type: Opaque
{{- if not (or .Values.auth.password $before (lookup "v1" "Secret" .Release.Namespace "")) }}
# Each `helm template` makes up another password, which must not replace the one that the clients use.
immutable: true
{{- end }}
data:
  password: {{ .Values.auth.password | b64enc | default $before | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
{{- if .Values.auth.users }}
{{- $lines := "" }}
{{- range $user, $rules := .Values.auth.users }}{{ $lines = printf "%suser %s %s\n" $lines $user $rules }}{{ end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-users
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
type: Opaque
data:
  users.conf: {{ b64enc $lines | quote }}
{{- end }}
