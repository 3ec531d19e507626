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
        - port: {{ ternary "redis-tls" "redis" .Values.tls.enabled }}
    {{- end }}
    {{- /* A rule for a client port admits both the pod's own port and the one that the Services lead to. */}}
    {{- $twins := merge (dict "redis" 6379 "redis-tls" 6380) $masterPorts }}
    {{- range $rule := deepCopy (.Values.networkPolicy.extraIngress | default list) }}
      {{- range $port := $rule.ports }}
        {{- with get $twins (toString $port.port) }}
          {{- $_ := set $rule "ports" (append $rule.ports (merge (dict "port" .) (pick $port "protocol"))) }}
        {{- end }}
      {{- end }}
      {{- list $rule | toYaml | nindent 4 }}
    {{- end }}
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
