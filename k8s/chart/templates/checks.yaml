{{- /* Refuses values that contradict each other, and upgrades that would break the cluster. It renders nothing. */ -}}
{{- $name := include "loomcache.name" . -}}
{{- with .Values -}}
{{- if regexMatch "^v?0[.][0-4]([^0-9]|$)" (toString .image.tag) -}}
  {{- fail (printf "image.tag %s is older than this chart, which needs 0.5.0 or newer: change or remove image.tag, or use the chart of that version" .image.tag) -}}
{{- end -}}
{{- if and (not .cluster.enabled) (gt (int (.replicas | default 1)) 1) -}}
  {{- fail "replicas above 1 need cluster.enabled: single servers would each have their own keys" -}}
{{- end -}}
{{- if gt (int .cluster.bootstrapExpect) (int (.replicas | default 1)) -}}
  {{- fail "cluster.bootstrapExpect is above replicas, so no cluster would form" -}}
{{- end -}}
{{- if and (not .cluster.enabled) (or .cluster.bootstrapExpect (ne .cluster.view "one-redis")) -}}
  {{- fail "cluster.view and cluster.bootstrapExpect need cluster.enabled" -}}
{{- end -}}
{{- if and .cluster.sentinel (or (not .cluster.enabled) (ne .cluster.view "one-redis")) -}}
  {{- fail "cluster.sentinel needs cluster.enabled, and cluster.view one-redis" -}}
{{- end -}}
{{- if and .auth.password .auth.existingSecret -}}
  {{- fail "give auth.password or auth.existingSecret, not both" -}}
{{- end -}}
{{- if and .auth.users .auth.existingUsersSecret -}}
  {{- fail "give auth.users or auth.existingUsersSecret, not both" -}}
{{- end -}}
{{- if hasKey (.auth.users | default dict) "default" -}}
  {{- fail "auth.users cannot change the user default, as whom the chart's jobs log in: use auth.password" -}}
{{- end -}}
{{- if and .tls.enabled (eq (empty .tls.existingSecret) (empty .tls.issuerRef)) -}}
  {{- fail "tls.enabled needs either tls.existingSecret or tls.issuerRef" -}}
{{- end -}}
{{- if and (not .tls.enabled) (or .tls.only .tls.existingSecret .tls.issuerRef) -}}
  {{- fail "tls.only, tls.existingSecret and tls.issuerRef need tls.enabled" -}}
{{- end -}}
{{- if and .external.enabled (not .external.sourceRanges) -}}
  {{- fail "external.enabled needs external.sourceRanges, the addresses of the clients" -}}
{{- end -}}
{{- if and .external.enabled (eq .cluster.view "redis-cluster") -}}
  {{- fail "external.enabled needs another cluster.view: clients outside cannot follow MOVED to a pod" -}}
{{- end -}}
{{- if and (.ingress).enabled (not .ingress.host) -}}
  {{- fail "ingress.enabled needs ingress.host" -}}
{{- end -}}
{{- if not (has (toString (get (.settings | default dict) "https-port")) (list "" "0")) -}}
  {{- fail "settings.https-port can only be 0: tls.only sets that port" -}}
{{- end -}}
{{- if hasKey (.settings | default dict) "cluster-secret" -}}
  {{- fail "settings.cluster-secret would be readable in the StatefulSet: use cluster.existingSecret" -}}
{{- end -}}
{{- if and .metrics.alerts (not .metrics.serviceMonitor) -}}
  {{- fail "metrics.alerts needs metrics.serviceMonitor" -}}
{{- end -}}
{{- if and .backup.continuous (not .backup.enabled) -}}
  {{- fail "backup.continuous needs backup.enabled" -}}
{{- end -}}
{{- if and (or .backup.continuous .standby.source) (eq .profile "cache") (not (has (toString .settings.appendonly) (list "yes" "true"))) -}}
  {{- fail "backup.continuous or standby.source needs a log: use profile=store, or set settings.appendonly" -}}
{{- end -}}
{{- if and .standby.existingSecret (not .standby.source) -}}
  {{- fail "standby.existingSecret needs standby.source" -}}
{{- end -}}
{{- if and .backup.s3.bucket (not .backup.s3.existingSecret) -}}
  {{- fail "backup.s3.bucket needs backup.s3.existingSecret" -}}
{{- end -}}
{{- if and (not .backup.s3.bucket) (or .backup.s3.endpoint .backup.s3.existingSecret) -}}
  {{- fail "backup.s3 needs backup.s3.bucket" -}}
{{- end -}}
{{- if and .backup.s3.bucket .backup.volume.existingClaim -}}
  {{- fail "give backup.s3.bucket or backup.volume.existingClaim, not both" -}}
{{- end -}}
{{- if include "loomcache.tiering" $ -}}
  {{- $megabytes := include "loomcache.tieringMegabytes" $ | int64 -}}
  {{- if lt $megabytes 1 -}}
    {{- fail "tiering has no room for values: raise persistence.size or tiering.maxDisk" -}}
  {{- end -}}
  {{- if ge $megabytes (include "loomcache.megabytes" .persistence.size | int64) -}}
    {{- fail "tiering.maxDisk must be below persistence.size: the volume also holds the log and the checkpoints" -}}
  {{- end -}}
{{- end -}}
{{- range $setting, $_ := .settings -}}
  {{- if has $setting (list "tiering" "tiering-max-disk") -}}
    {{- fail (printf "settings.%s cannot be set: use tiering.mode and tiering.maxDisk, which fit the volume" $setting) -}}
  {{- end -}}
  {{- if has $setting (list "cluster-forward" "cluster-standalone") -}}
    {{- fail (printf "settings.%s no longer exists: remove it, and use cluster.view" $setting) -}}
  {{- end -}}
  {{- if regexMatch "^(dir|profile|requirepass|aclfile|bootstrap-expect|discovery|cluster-(enabled|view)|(cluster-|http-|tls-|sentinel-|master-|tls-master-)?port|master-service|http-tls|tls-auth-clients)$" $setting -}}
    {{- fail (printf "settings.%s cannot be set: the chart's objects depend on it" $setting) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /* An overlay's Services select pods by the name alone, so they would send its clients to this release. */ -}}
{{- $selector := lookup "v1" "Service" .Release.Namespace "loomcache" | dig "spec" "selector" dict -}}
{{- $isNew := not (lookup "v1" "Service" .Release.Namespace $name) -}}
{{- if and $isNew (deepEqual $selector (dict "app.kubernetes.io/name" "loomcache")) -}}
  {{- fail "the Service loomcache of another installation would also select this release's pods: use another namespace" -}}
{{- end -}}
{{- /* While volumes are enlarged, there are pods without a StatefulSet. */ -}}
{{- $hasOrphans := and .Release.IsUpgrade (not (include "loomcache.replicasBefore" .)) (lookup "v1" "Pod" .Release.Namespace (print $name "-1")) -}}
{{- if and (or (include "loomcache.leaving" .) $hasOrphans) (not .Values.replicas) -}}
  {{- fail "replicas is not set, so all pods but one would be removed: add --values, --reuse-values or --set replicas=1" -}}
{{- end -}}
{{- /* Kubernetes would refuse this only after the hooks have run and other objects have changed. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- $before := "no volume" -}}
  {{- range .spec.volumeClaimTemplates -}}
    {{- $before = print (include "loomcache.megabytes" .spec.resources.requests.storage) "Mi " (.spec.storageClassName | default "") | trim -}}
  {{- end -}}
  {{- $now := "no volume" -}}
  {{- if $.Values.persistence.enabled -}}
    {{- $now = print (include "loomcache.megabytes" $.Values.persistence.size) "Mi " ($.Values.persistence.storageClass | default "") | trim -}}
  {{- end -}}
  {{- if ne $before $now -}}
    {{- fail (printf "persistence cannot change from %s to %s: keep its values, or see Larger volumes in docs/operate/kubernetes.md" $before $now) -}}
  {{- end -}}
{{- end -}}
{{- /* An upgrade that forgets its values must not bring back a retired password, or split the cluster. */ -}}
{{- $variables := dict -}}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "template" "spec" "containers" list -}}
  {{- range .env }}{{ $_ := set $variables .name . }}{{ end -}}
{{- end -}}
{{- with dig "LOOMCACHE_REQUIREPASS" "valueFrom" "secretKeyRef" "name" "" $variables -}}
  {{- if not (or $.Values.auth.existingSecret $.Values.auth.password (eq . (print $name "-password"))) -}}
    {{- fail (printf "the pods take their password from the Secret %s, but auth.existingSecret is not set: add --values or --reuse-values, or give auth.password" .) -}}
  {{- end -}}
{{- end -}}
{{- with dig "LOOMCACHE_CLUSTER_SECRET" "valueFrom" "secretKeyRef" "name" "" $variables -}}
  {{- if not (kindIs "string" $.Values.cluster.existingSecret) -}}
    {{- fail (printf "the pods admit only peers with the Secret %s, but cluster.existingSecret is not set: add --values or --reuse-values, or see Password and users in docs/operate/helm.md" .) -}}
  {{- end -}}
{{- end -}}
{{- if and (include "loomcache.leaving" .) (not .Values.cluster.enabled) -}}
  {{- fail "a cluster cannot become a single server: keep cluster.enabled" -}}
{{- end -}}
{{- /*
A node that was removed can never return, so its claim must not be used again. Any other claim without a pod may hold
the only copy of some keys, as after a rollback, and its pod is welcome back.
*/ -}}
{{- with include "loomcache.removedClaims" . | splitList " " | compact -}}
{{- $removed := . -}}
{{- $pods := list -}}
{{- range untilStep (int (include "loomcache.replicasBefore" $)) (int ($.Values.replicas | default 1)) 1 -}}
  {{- $pod := printf "%s-%d" $name . -}}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" $pod) -}}
  {{- if has (dig "metadata" "uid" "" $claim) $removed }}{{ $pods = append $pods $pod }}{{ end -}}
{{- end -}}
{{- if $pods -}}
  {{- fail (print "an earlier upgrade has removed " (join ", " $pods) ", and a removed node cannot return with its claim. "
      "This command deletes the claims, unless the cluster misses a member:"
      (include "loomcache.deleteClaims" (dict "root" $ "pods" $pods) | nindent 2)
      "\nIf it deletes nothing, run loomcache-admin status in pod 0. If these pods are down, keep their claims, and undo that upgrade with helm rollback.") -}}
{{- end -}}
{{- end -}}
