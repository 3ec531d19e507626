{{- $name := include "loomcache.name" . }}
{{- $ports := include "loomcache.clientPorts" . | fromYaml }}
# Gives each pod a name. Pods find each other by it before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "loomcache.selector" . | nindent 4 }}
  ports:
    - {name: bus, port: 16379, targetPort: bus}
    {{- range $port, $number := $ports }}
    - {name: {{ $port }}, port: {{ $number }}, targetPort: {{ ternary $number $port (hasPrefix "redis" $port) }}}
    {{- end }}
---
# For clients: any pod that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
    app.kubernetes.io/component: clients
spec:
  type: ClusterIP
  {{- /* Reused values of an older chart have no `service`. Only 1.34 and later know the newer name, PreferSameZone. */}}
  {{- if and (.Values.service).preferSameZone (semverCompare ">=1.31.0-0" .Capabilities.KubeVersion.Version) }}
  trafficDistribution: PreferClose
  {{- end }}
  selector: {{- include "loomcache.selector" . | nindent 4 }}
  ports:
    {{- range $port, $number := $ports }}
    - {name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }}}
    {{- end }}
{{- if .Values.external.enabled }}
{{- $port := ternary "redis-tls" "redis" .Values.tls.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-external
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
    app.kubernetes.io/component: external
  {{- with .Values.external.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: LoadBalancer
  # Keeps the client's address, which the NetworkPolicy checks.
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: {{ toJson .Values.external.sourceRanges }}
  selector: {{- include "loomcache.selector" . | nindent 4 }}
  ports:
    - {name: {{ $port }}, port: {{ get $ports $port }}, targetPort: {{ $port }}}
{{- end }}
