{{- $name := include "loomcache.name" . }}
{{- if .Values.tls.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
spec:
  secretName: {{ include "loomcache.tlsSecret" . }}
  issuerRef: {{- toYaml .Values.tls.issuerRef | nindent 4 }}
  usages: [server auth, client auth]
  {{- $domain := get .Values.settings "discovery-dns-domain" | default "cluster.local" }}
  dnsNames:
    {{- range list $name (and (include "loomcache.hasMaster" .) (print $name "-master")) | compact }}
    - {{ . }}
    - {{ . }}.{{ $.Release.Namespace }}
    - {{ . }}.{{ $.Release.Namespace }}.svc
    - {{ . }}.{{ $.Release.Namespace }}.svc.{{ $domain }}
    {{- end }}
    - "*.{{ $name }}-headless.{{ .Release.Namespace }}.svc.{{ $domain }}"
{{- end }}
