# For the view `one-redis`: clients can ask the Sentinel at loomcache:26379 for the master "mymaster".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policy.yaml
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_SENTINEL_PORT=26379
      - LOOMCACHE_SENTINEL_MASTER_NAME=mymaster
patches:
  - path: stateful-set.yaml
  - path: services.yaml
    target:
      kind: Service
      name: loomcache(-headless|-master)?
