{{/* What the servers' pods and the jobs' pods have in common. */}}
{{- define "loomcache.pod" -}}
serviceAccountName: {{ include "loomcache.name" . }}
automountServiceAccountToken: false
# A Service named loomcache would put LOOMCACHE_PORT into the environment, where settings are.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end -}}

{{- define "loomcache.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* A job's pod has another name than the servers, so that no Service selects it. */}}
{{- define "loomcache.jobLabels" -}}
app.kubernetes.io/name: loomcache-admin
app.kubernetes.io/instance: {{ .Release.Name | quote }}
loomcache-client: "true"
{{- end -}}

{{/* The variables by which loomcache-admin checks the servers' certificate. */}}
{{- define "loomcache.adminTls" -}}
- name: LOOMADMIN_CACERT
  value: /etc/loomcache/tls/ca.crt
- name: LOOMADMIN_SNI
  value: {{ include "loomcache.name" . }}.{{ .Release.Namespace }}.svc
{{- end -}}

{{/*
The spec of a pod that runs loomcache-admin. Takes `root` and `args`, and optionally `host` (instead of the
Service), `env`, `mounts`, `volumes` and `restartPolicy`.
*/}}
{{- define "loomcache.adminPod" -}}
{{- $root := .root -}}
{{- $tls := $root.Values.tls.enabled -}}
{{- $name := include "loomcache.name" $root -}}
{{- $mounts := .mounts | default list -}}
{{- $volumes := .volumes | default list -}}
{{- if $tls -}}
{{- $mounts = append $mounts (dict "name" "tls" "mountPath" "/etc/loomcache/tls" "readOnly" true) -}}
{{- $keys := list (dict "key" "ca.crt" "path" "ca.crt") -}}
{{- $volumes = append $volumes (dict "name" "tls" "secret" (dict "secretName" (include "loomcache.tlsSecret" $root) "items" $keys)) -}}
{{- end -}}
{{ include "loomcache.pod" $root }}
restartPolicy: {{ .restartPolicy | default "Never" }}
containers:
  - name: admin
    image: {{ include "loomcache.image" $root }}
    imagePullPolicy: {{ $root.Values.image.pullPolicy }}
    command: [/usr/local/bin/loomcache-admin]
    args: {{ toJson .args }}
    env:
      - name: LOOMADMIN_ADDRESS
        value: {{ .host | default $name }}:{{ ternary 6380 6379 $tls }}
      - name: LOOMADMIN_PASSWORD
        valueFrom:
          secretKeyRef:
            name: {{ include "loomcache.passwordSecret" $root | quote }}
            key: password
      {{- if $tls }}{{ include "loomcache.adminTls" $root | nindent 6 }}{{ end }}
      {{- with .env }}{{ toYaml . | nindent 6 }}{{ end }}
    resources: {{- toYaml $root.Values.jobResources | nindent 6 }}
    terminationMessagePolicy: FallbackToLogsOnError
    {{- include "loomcache.containerSecurity" . | nindent 4 }}
    {{- with $mounts }}
    volumeMounts: {{- toYaml . | nindent 6 }}
    {{- end }}
{{- with $volumes }}
volumes: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "loomcache.backupLabels" -}}
{{ include "loomcache.jobLabels" . }}
app.kubernetes.io/component: backup
{{- end -}}

{{/* The same spec with rclone, if the backups go to S3. LoomCache's image has neither rclone nor root certificates. */}}
{{- define "loomcache.backupPod" -}}
{{ include "loomcache.adminPod" . }}
{{- $s3 := .root.Values.backup.s3 }}
{{- if $s3.bucket }}
initContainers:
  - name: rclone
    image: {{ quote $s3.rcloneImage }}
    command: [cp, /usr/local/bin/rclone, /etc/ssl/certs/ca-certificates.crt, /work]
    resources: {{- toYaml .root.Values.jobResources | nindent 6 }}
    {{- include "loomcache.containerSecurity" .root | nindent 4 }}
    volumeMounts: {{ toJson .mounts }}
{{- end }}
{{- end -}}
