{{/* The start of every object's name. It leaves room for the suffixes of a CronJob and its Jobs. */}}
{{- define "loomcache.name" -}}
{{- $name := ternary .Release.Name (printf "%s-loomcache" .Release.Name) (contains "loomcache" .Release.Name) -}}
{{- if or (gt (len $name) 45) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) -}}
{{- fail (printf "the name %s must begin with a letter, and have no dot and at most 45 characters: choose another release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "loomcache.selector" -}}
app.kubernetes.io/name: loomcache
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "loomcache.labels" -}}
{{ include "loomcache.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{- define "loomcache.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end -}}

{{- define "loomcache.passwordSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-password" (include "loomcache.name" .)) }}
{{- end -}}

{{- define "loomcache.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "loomcache.name" .)) }}
{{- end -}}

{{/* The ports for clients, by name. */}}
{{- define "loomcache.clientPorts" -}}
http: 8080
{{- if include "loomcache.hasHttps" . }}
https: 8443
{{- end }}
{{- if not .Values.tls.only }}
redis: 6379
{{- end }}
{{- if .Values.tls.enabled }}
redis-tls: 6380
{{- end }}
{{- if .Values.cluster.sentinel }}
sentinel: 26379
{{- end }}
{{- end -}}

{{/*
The same ports in a pod. A Service finds its target by name in each pod, so it also serves during a rollout that moves a name.
*/}}
{{- define "loomcache.podPorts" -}}
{{- $ports := include "loomcache.clientPorts" . | fromYaml -}}
{{- if include "loomcache.hasMasterPort" . -}}
  {{- if not .Values.tls.only }}{{ $ports = merge (dict "node" 6379 "redis" 6381) $ports }}{{ end -}}
  {{- if .Values.tls.enabled }}{{ $ports = merge (dict "node-tls" 6380 "redis-tls" 6382) $ports }}{{ end -}}
{{- end -}}
{{- toYaml $ports -}}
{{- end -}}

{{/* The number of pods before this upgrade. Empty at an installation, and where Helm cannot ask Kubernetes. */}}
{{- define "loomcache.replicasBefore" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "loomcache.name" .) }}{{ .spec.replicas }}{{ end -}}
{{- end -}}

{{/* The names of the pods that this upgrade removes, separated by spaces. */}}
{{- define "loomcache.leaving" -}}
{{- $pods := list -}}
{{- range untilStep (int (.Values.replicas | default 1)) (int (include "loomcache.replicasBefore" .)) 1 -}}
{{- $pods = append $pods (printf "%s-%d" (include "loomcache.name" $) .) -}}
{{- end -}}
{{- join " " $pods -}}
{{- end -}}

{{/*
The UIDs of the claims whose pods this upgrade or an earlier one has removed, separated by spaces. A rollback brings
back an old list, which is harmless: a new claim of the same name has another UID.
*/}}
{{- define "loomcache.removedClaims" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "loomcache.name" .) -}}
{{- $uids := dig "metadata" "annotations" "loomcache/removed-claims" "" $set | splitList " " -}}
{{- range include "loomcache.leaving" . | splitList " " | compact -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" .) -}}
{{- $uids = prepend $uids (dig "metadata" "uid" "" $claim) -}}
{{- end -}}
{{- with $uids | compact | uniq }}{{ chunk 1000 . | first | join " " }}{{ end -}}
{{- end -}}

{{/*
The command that deletes the claims of `pods`. Helm also prints it after --no-hooks and --dry-run, and keeps it in old
notes. So the command itself asks whether the pods are gone, and whether every member answers. `check` would also
fail for a cluster that is full or has two nodes, and so keep it from growing.
*/}}
{{- define "loomcache.deleteClaims" -}}
{{- $kubectl := printf "kubectl --namespace %s" .root.Release.Namespace -}}
{{ $kubectl }} wait --for=delete --timeout=2m{{ range .pods }} pod/{{ . }}{{ end }} &&
  {{ $kubectl }} exec {{ include "loomcache.name" .root }}-0 -- loomcache-admin status --json | grep '"has-majority":1' | grep -qv '"reported":0' &&
  {{ $kubectl }} delete pvc{{ range .pods }} data-{{ . }}{{ end }}
{{- end -}}
