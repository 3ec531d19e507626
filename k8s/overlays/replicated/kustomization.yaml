# Three pods on three machines that appear as one Redis. Clients connect to loomcache:6379, or ask the
# Sentinel at loomcache:26379 for the master "mymaster".
#   kubectl create secret generic loomcache-password --from-literal=password="$(openssl rand -hex 24)"
#   kubectl apply -k k8s/overlays/replicated
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../ha
  - network-policy.yaml
components:
  - ../../components/master-port
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_CLUSTER_STANDALONE=yes
      - LOOMCACHE_SENTINEL_PORT=26379
      - LOOMCACHE_SENTINEL_MASTER_NAME=mymaster
      # One thread runs the only partition.
      - LOOMCACHE_THREADS=1
patches:
  - path: patches.yaml
