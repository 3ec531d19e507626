# One Redis that begins with one pod, without the master's Service, for the tests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../k8s/base
components:
  - ../../../../k8s/components/master-port
  - ../../../../k8s/components/growing
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_CLUSTER_VIEW=one-redis
