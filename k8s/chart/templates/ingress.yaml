{{- if (.Values.ingress).enabled }}
{{- $name := include "loomcache.name" . }}
{{- $isPlain := empty (include "loomcache.hasHttps" .) }}
{{- $annotations := dict "nginx.ingress.kubernetes.io/proxy-body-size" "64m" }}
{{- if not $isPlain }}{{ $_ := set $annotations "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS" }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
  annotations: {{- mergeOverwrite $annotations (.Values.ingress.annotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  # The console, probes and metrics stay inside.
  rules:
    - host: {{ quote .Values.ingress.host }}
      http:
        paths:
          {{- range list "keys" "leases" "tags" }}
          - path: /v1/{{ . }}
            pathType: Prefix
            backend:
              service: {name: {{ $name }}, port: {name: {{ ternary "http" "https" $isPlain }}}}
          {{- end }}
  # Passwords travel in requests.
  tls:
    - hosts: [{{ quote .Values.ingress.host }}]
      secretName: {{ .Values.ingress.tlsSecret | default (printf "%s-ingress-tls" $name) | quote }}
{{- end }}
