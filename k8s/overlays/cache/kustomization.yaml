# A cache of three pods that fill their containers and evict (docs/cache/cache.md). Any pod answers for all.
# To change the cache's size, change the memory in stateful-set.yaml.
#   kubectl create secret generic loomcache-password --from-literal=password="$(openssl rand -hex 24)"
#   kubectl apply -k k8s/overlays/cache
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_PROFILE=cache
      - LOOMCACHE_CLUSTER_FORWARD=yes
patches:
  - path: stateful-set.yaml
