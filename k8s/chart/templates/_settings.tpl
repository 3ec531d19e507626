{{/* A quantity of Kubernetes in whole MiB. */}}
{{- define "loomcache.megabytes" -}}
{{- $units := dict "" 1 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776
    "k" 1000 "M" 1000000 "G" 1000000000 "T" 1000000000000 -}}
{{- div (int64 (mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]+$" .)))) 1048576 -}}
{{- end -}}

{{/* A number of MiB as a size for the server. */}}
{{- define "loomcache.size" -}}
{{- if mod . 1024 }}{{ . }}mb{{ else }}{{ div . 1024 }}gb{{ end -}}
{{- end -}}

{{/* Not empty if a Service leads to the master. */}}
{{- define "loomcache.hasMaster" -}}
{{- if and (.Values.service).master .Values.cluster.enabled (eq .Values.cluster.view "one-redis") }}yes{{ end -}}
{{- end -}}

{{/* Not empty if the Services lead to ports at which every pod presents itself as the master. */}}
{{- define "loomcache.hasMasterPort" -}}
{{- if and .Values.cluster.enabled (eq .Values.cluster.view "one-redis") }}yes{{ end -}}
{{- end -}}

{{/* Not empty if keys and the console need TLS, and so have a port of their own. */}}
{{- define "loomcache.hasHttps" -}}
{{- $isOff := eq (toString (get (.Values.settings | default dict) "https-port")) "0" -}}
{{- if and .Values.tls.only (not $isOff) }}yes{{ end -}}
{{- end -}}

{{/* The mode of tiering, or empty without it. YAML reads `yes` as a boolean, and older values lack `tiering`. */}}
{{- define "loomcache.tiering" -}}
{{- $mode := (.Values.tiering).mode | default "no" | toString | replace "true" "yes" -}}
{{- if ne $mode "no" }}{{ $mode }}{{ end -}}
{{- end -}}

{{/*
The limit of the value files in MiB. The default leaves the other half of the volume for the checkpoints' rows, and as
free space. The server's own default does not do: in an emptyDir, it sees the machine's whole disk.
*/}}
{{- define "loomcache.tieringMegabytes" -}}
{{- with .Values.tiering.maxDisk -}}
  {{- include "loomcache.megabytes" . -}}
{{- else -}}
  {{- $log := ternary 0 1024 (eq .Values.profile "cache") -}}
  {{- div (sub (include "loomcache.megabytes" .Values.persistence.size) $log) 2 -}}
{{- end -}}
{{- end -}}

{{/* The server's settings as variables. */}}
{{- define "loomcache.settings" -}}
{{- $all := dict "http-port" 8080 "protected-mode" "yes" "maxmemory" "0" -}}
{{- if eq .Values.profile "cache" -}}
  {{- $_ := set $all "profile" "cache" -}}
{{- else if not .Values.cluster.enabled -}}
  {{- $_ := set $all "appendfsync" "always" -}}
{{- end -}}
{{- with include "loomcache.tiering" . -}}
  {{- $maxDisk := include "loomcache.tieringMegabytes" $ | include "loomcache.size" -}}
  {{- $all = merge $all (dict "tiering" . "tiering-max-disk" $maxDisk) -}}
  {{- /* Save points would read all values from disk, and keep up to two more copies of them on the volume. */ -}}
  {{- if ne $.Values.profile "cache" }}{{ $_ := set $all "rdb-save" "on-command" }}{{ end -}}
{{- end -}}
{{- if .Values.cluster.enabled -}}
  {{- $all = merge $all (dict
      "cluster-enabled" "yes" "cluster-port" 16379 "cluster-view" .Values.cluster.view
      "cluster-preferred-endpoint-type" "hostname" "bootstrap-expect" (toString .Values.cluster.bootstrapExpect)
      "discovery" "dns" "discovery-dns-service" (printf "%s-headless" (include "loomcache.name" .))) -}}
  {{- if not .Values.cluster.bootstrapExpect }}{{ $_ := set $all "cluster-allow-join" "yes" }}{{ end -}}
  {{- $_ := set $all "threads" "auto" -}}
  {{- if .Values.tls.enabled }}{{ $_ := set $all "tls-cluster" "yes" }}{{ end -}}
{{- end -}}
{{- if .Values.cluster.sentinel -}}
  {{- $all = merge $all (dict "sentinel-port" 26379 "sentinel-master-name" "mymaster") -}}
  {{- if .Values.tls.enabled }}{{ $_ := set $all "sentinel-tls" "yes" }}{{ end -}}
{{- end -}}
{{- if .Values.tls.enabled -}}
  {{- $all = merge $all (dict "tls-port" 6380 "tls-auth-clients" "no" "tls-cert-file" "/etc/loomcache/tls/tls.crt"
      "tls-key-file" "/etc/loomcache/tls/tls.key" "tls-ca-cert-file" "/etc/loomcache/tls/ca.crt") -}}
{{- end -}}
{{- if include "loomcache.hasMaster" . }}{{ $_ := set $all "master-service" (print (include "loomcache.name" .) "-master") }}{{ end -}}
{{- if include "loomcache.hasMasterPort" . -}}
  {{- if not .Values.tls.only }}{{ $_ := set $all "master-port" 6381 }}{{ end -}}
  {{- if .Values.tls.enabled }}{{ $_ := set $all "tls-master-port" 6382 }}{{ end -}}
{{- end -}}
{{- if .Values.tls.only }}{{ $_ := set $all "port" 0 }}{{ end -}}
{{- if (.Values.ingress).enabled }}{{ $_ := set $all "http-data" "yes" }}{{ end -}}
{{- if include "loomcache.hasHttps" . }}{{ $_ := set $all "https-port" 8443 }}{{ end -}}
{{- range $setting, $value := .Values.settings }}{{ $_ := set $all $setting $value }}{{ end -}}
{{- range $setting, $value := $all }}
{{- /* YAML reads `yes` as a boolean, and Go prints a large number with an exponent. */ -}}
{{- if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}{{ end }}
{{- if kindIs "float64" $value }}{{ $value = toJson $value }}{{ end }}
LOOMCACHE_{{ $setting | upper | replace "-" "_" }}: {{ quote $value }}
{{- end }}
{{- end -}}
