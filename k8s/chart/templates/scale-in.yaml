{{- /*
Before the StatefulSet shrinks, all data moves off the pods that leave. If that fails, Helm changes nothing.
Afterwards the cluster forgets them. Both jobs ask pod 0, which always stays. They have no API rights, and so
leave the volumes. `whenScaled: Delete` would delete those, but also after a `kubectl scale` that drained nothing.
A rollback has no hook: Helm would take it from the older revision, which cannot know of later pods.
*/ -}}
{{- $name := include "loomcache.name" . }}
{{- with include "loomcache.leaving" . }}
{{- $rest := concat (list "--wait" (toString (int $.Values.cluster.drainSeconds))) (splitList " " .) }}
{{- range $hook, $command := dict "pre-upgrade" (list "drain" "--yes" "--if-member") "post-upgrade" (list "remove" "--yes" "--if-member") }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ first $command }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "loomcache.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{- include "loomcache.jobLabels" $ | nindent 8 }}
    spec:
      {{- $host := printf "%s-0.%s-headless" $name $name }}
      {{- include "loomcache.adminPod" (dict "root" $ "args" (concat $command $rest) "host" $host) | nindent 6 }}
{{- end }}
{{- end }}
