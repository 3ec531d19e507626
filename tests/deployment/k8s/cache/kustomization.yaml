# A cache that appears as Redis Cluster and forwards commands, for the tests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../k8s/base
components:
  - ../../../../k8s/components/cache
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_CLUSTER_VIEW=forwarding
