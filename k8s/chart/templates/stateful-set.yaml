{{- $name := include "loomcache.name" . }}
{{- /* k8s/base/stateful-set.yaml gives the reasons for these fields; a test keeps the two alike. */}}
{{- $users := .Values.auth.existingUsersSecret | default (ternary "" (printf "%s-users" $name) (empty .Values.auth.users)) }}
{{- $hasMaster := include "loomcache.hasMaster" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" . | nindent 4 }}
  {{- with include "loomcache.removedClaims" . }}
  annotations:
    loomcache/removed-claims: {{ quote . }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas | default 1 }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels: {{- include "loomcache.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "loomcache.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        # Other users or a new password restart the pods one by one.
        checksum/configuration: {{ toJson .Values.auth | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "loomcache.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "loomcache.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "loomcache.selector" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "loomcache.selector" . | nindent 14 }}
      containers:
        - name: loomcache
          image: {{ include "loomcache.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if $users }}
          args: [/etc/loomcache/users/users.conf]
          {{- end }}
          ports:
            - {name: bus, containerPort: 16379}
            {{- range $port, $number := include "loomcache.podPorts" . | fromYaml }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
          env:
            {{- /* Part of the pod, so that a mistaken upgrade does not reach an older pod that restarts. */}}
            {{- $settings := include "loomcache.settings" . | fromYaml }}
            {{- range $variable, $value := omit $settings "LOOMCACHE_NODE_ZONE" }}
            - {name: {{ $variable }}, value: {{ replace "$" "$$" $value | quote }}}
            {{- end }}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: LOOMCACHE_NODE_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: LOOMCACHE_REQUIREPASS
              valueFrom:
                secretKeyRef:
                  name: {{ include "loomcache.passwordSecret" . | quote }}
                  key: password
            {{- with .Values.cluster.existingSecret }}
            - name: LOOMCACHE_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: cluster-secret}
            {{- end }}
            {{- if .Values.tls.only }}
            # For loomcache-admin under `kubectl exec`.
            - name: LOOMADMIN_ADDRESS
              value: 127.0.0.1:6380
            {{- include "loomcache.adminTls" . | nindent 12 }}
            {{- end }}
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: "/readyz?dns=required", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- include "loomcache.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/loomcache}
            - {name: pod, mountPath: /etc/loomcache/pod, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/loomcache/tls, readOnly: true}
            {{- end }}
            {{- if $users }}
            - {name: users, mountPath: /etc/loomcache/users, readOnly: true}
            {{- end }}
            {{- if $hasMaster }}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
      volumes:
        - name: pod
          downwardAPI:
            items:
              - path: memory-limit
                resourceFieldRef: {containerName: loomcache, resource: limits.memory, divisor: "1"}
        {{- if $hasMaster }}
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt, optional: true}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {sizeLimit: {{ quote .Values.persistence.size }}}
        {{- end }}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "loomcache.tlsSecret" . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- if $users }}
        - name: users
          secret: {secretName: {{ quote $users }}, defaultMode: 0440}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        # Without the version, since an upgrade cannot change this template.
        labels: {{- include "loomcache.selector" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}
  {{- end }}
