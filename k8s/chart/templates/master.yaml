{{- $name := include "loomcache.name" . }}
{{- if include "loomcache.hasMaster" . }}
# For clients of one Redis: all pods, until they add the name of the master's pod to the selector.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-master
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
    app.kubernetes.io/component: master
spec:
  type: ClusterIP
  selector: {{- include "loomcache.selector" . | nindent 4 }}
  ports:
    {{- range $port, $number := include "loomcache.clientPorts" . | fromYaml }}
    - {name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }}}
    {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [get, patch]
    resourceNames: [{{ $name }}-master]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
    # With spare names for pods that `kubectl scale` adds.
    resourceNames:
      {{- range until (add (.Values.replicas | default 1) 16 | int) }}
      - {{ $name }}-{{ . }}
      {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
