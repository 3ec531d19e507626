# Pods fill their containers, evict, and keep no log (docs/cache/cache.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_PROFILE=cache
