# docs/operate/helm.md explains these values, and values.schema.json checks them.

# The number of pods. Use one, or three and more: two pods stop when either fails.
# Unset, it is 1, but an upgrade then refuses to remove pods.
replicas: null
# `store` keeps every write on disk. `cache` fills the container's memory, evicts, and keeps no log.
profile: store
# Further settings of the server by their names, such as {maxmemory-policy: allkeys-lru, threads: 2}.
settings: {}

image:
  repository: loomcache
  # Empty means the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

cluster:
  # With `false`, the only pod is a single server, which cannot be scaled.
  enabled: true
  # What clients see: one-redis, redis-cluster or forwarding.
  view: one-redis
  # Pods that must meet to found the cluster. With 0, pod 0 founds it and the others join.
  bootstrapExpect: 0
  # Answer as Redis Sentinel on port 26379. Needs the view one-redis.
  sentinel: false
  # How long scaling in may move data. Give `helm upgrade` a longer --timeout.
  drainSeconds: 3600
  # A Secret with the key `cluster-secret`. Without it, the password admits new pods.
  # An upgrade removes it from the pods only if it is set to "".
  existingSecret: null

auth:
  # Empty means a random password, which upgrades keep. A new one ends the old one with the first
  # pod, so send `ACL SETUSER default >NEW` and switch the clients before you set it.
  password: ""
  # A Secret with the key `password`, instead of the chart's own.
  existingSecret: ""
  # ACL users and their rules, such as {shop: "on >secret ~shop:* +@all -@dangerous"}.
  users: {}
  # A Secret whose key `users.conf` has the `user` lines, instead of `users`.
  existingUsersSecret: ""

tls:
  # TLS for clients on port 6380, and between the pods. Decide before the first installation.
  enabled: false
  # A Secret with tls.crt, tls.key and ca.crt.
  existingSecret: ""
  # Or let cert-manager make that Secret, such as {name: cache-ca, kind: Issuer}.
  issuerRef: {}
  # Close port 6379, and move the console and keys over HTTP to TLS on port 8443.
  only: false

persistence:
  # With `false`, a pod's data is lost with the pod.
  enabled: true
  size: 10Gi
  # Empty means the cluster's default class.
  storageClass: ""

tiering:
  # Which values stay in memory: all ("no"), those of leaders ("followers"), or the hottest that fit ("yes").
  # The others are on the volume of `persistence`, also with the profile `cache`.
  mode: "no"
  # The most that a pod's value files take, such as 60Gi. Data may fill two thirds of it.
  # Empty means half of persistence.size, after 1Gi for the log of a store.
  maxDisk: ""

# The server follows limits.memory, also when a pod is resized in place.
# A cluster's pods get one thread for each core of limits.cpu, up to 8, and one thread without that limit.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

# `hard` never puts two pods on one machine; `soft` avoids it.
antiAffinity: soft
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# Of all pods. OpenShift assigns the three ids itself: set them to null there.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

networkPolicy:
  # Admit only pods with the label loomcache-client=true.
  enabled: true
  # Further NetworkPolicy rules. One for port 6379 also admits 6381, and one for 6380 also 6382.
  extraIngress: []
  extraEgress: []

service:
  # In the view one-redis, add a Service that leads to the master. The pods get the right to patch that Service.
  master: true
  # The Service over all pods sends each client to a ready pod in its own zone, if there is one. Needs Kubernetes 1.31.
  preferSameZone: true

external:
  # A load balancer for clients outside Kubernetes. It has the TLS port if TLS is enabled.
  enabled: false
  sourceRanges: []
  annotations: {}

ingress:
  # Keys, leases and tags over HTTP, for clients outside Kubernetes. It turns on http-data.
  enabled: false
  host: ""
  className: ""
  # The Secret with the host's certificate. Empty means the Service's name and `-ingress-tls`.
  tlsSecret: ""
  annotations: {}
  # The NetworkPolicy admits this namespace.
  controllerNamespace: ingress-nginx

metrics:
  # A ServiceMonitor and a PrometheusRule for the Prometheus operator.
  serviceMonitor: false
  alerts: false
  # The labels by which your Prometheus selects both, and its namespace.
  labels:
    release: kube-prometheus-stack
  prometheusNamespace: monitoring
  # A ConfigMap for the sidecar of Grafana's chart. One release needs it for all.
  dashboard: false

backup:
  enabled: false
  # Stores every write, so that any moment can be restored. It replaces the schedule, and needs the profile `store`.
  continuous: false
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  # How many backups stay; with `continuous`, how many days.
  keep: 7
  # The alerts fire when the last good backup is older.
  maxAgeHours: 26
  # Backups go to this volume, unless `s3.bucket` is set.
  volume:
    size: 20Gi
    storageClass: ""
    existingClaim: ""
  s3:
    bucket: ""
    prefix: ""
    # Empty means Amazon's.
    endpoint: ""
    region: ""
    # As rclone names it: AWS, Ceph, Cloudflare, Minio, SeaweedFS, Other and more.
    provider: Other
    # A Secret with the keys `access-key-id` and `secret-access-key`.
    existingSecret: ""
    # The job takes rclone and the root certificates from this image.
    rcloneImage: docker.io/rclone/rclone:1.73.3

standby:
  # The URL of another cluster, of which this one keeps a copy, such as rediss://standby@cache.eu.example.com:6380.
  source: ""
  # A Secret with the key `password` for that URL. Its other keys are files in /etc/loomcache/source.
  existingSecret: ""

# Of the pods that back up, follow, drain and test.
jobResources:
  requests:
    cpu: 100m
    memory: 128Mi
