# The recommended overlay: three pods that appear as one Redis, at loomcache-master:6379.
#   kubectl create secret generic loomcache-password --from-literal=password="$(openssl rand -hex 24)"
#   kubectl apply -k k8s/overlays/one-redis
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
components:
  - ../../components/master
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_CLUSTER_VIEW=one-redis
