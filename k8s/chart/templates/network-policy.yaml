{{- $name := include "loomcache.name" . }}
{{- $masterPorts := dict "6379" 6381 "6380" 6382 }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "loomcache.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "loomcache.selector" . | nindent 14 }}
      ports:
        - port: 16379
    - from:
        - namespaceSelector: {}
          podSelector:
            matchExpressions:
              - {key: loomcache-client, operator: In, values: ["true"]}
      ports:
        {{- range include "loomcache.clientPorts" . | fromYaml }}
        - port: {{ . }}
        {{- with get $masterPorts (toString .) }}
        - port: {{ . }}
        {{- end }}
        {{- end }}
    {{- if .Values.metrics.serviceMonitor }}
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ quote .Values.metrics.prometheusNamespace }}
      ports:
        - port: 8080
    {{- end }}
    {{- if (.Values.ingress).enabled }}
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ .Values.ingress.controllerNamespace | default "ingress-nginx" | quote }}
      ports:
        - port: {{ ternary 8080 8443 (empty (include "loomcache.hasHttps" .)) }}
    {{- end }}
    {{- if .Values.external.enabled }}
    - from:
        {{- range .Values.external.sourceRanges }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
      ports:
        - port: {{ ternary 6380 6379 .Values.tls.enabled }}
        - port: {{ ternary 6382 6381 .Values.tls.enabled }}
    {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}{{ toYaml . | nindent 4 }}{{ end }}
  egress:
    - to:
        - podSelector:
            matchLabels: {{- include "loomcache.selector" . | nindent 14 }}
      ports:
        - port: 16379
    # DNS, which listens on 5353 in OpenShift.
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP}
        - {port: 5353, protocol: TCP}
    {{- if include "loomcache.hasMaster" . }}
    # Kubernetes' API, which no selector can name.
    - ports:
        - port: 443
        - port: 6443
        - port: 8443
    {{- end }}
    {{- with .Values.networkPolicy.extraEgress }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
