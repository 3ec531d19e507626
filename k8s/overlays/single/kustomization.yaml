# One pod that is no cluster: 16 databases, any client, and as safe as its one disk.
#   kubectl create secret generic loomcache-password --from-literal=password="$(openssl rand -hex 24)"
#   kubectl apply -k k8s/overlays/single
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
configMapGenerator:
  - name: loomcache
    behavior: replace
    literals:
      - LOOMCACHE_HTTP_PORT=8080
      # An empty password in the Secret lets nobody in.
      - LOOMCACHE_PROTECTED_MODE=yes
      - LOOMCACHE_APPENDFSYNC=always
      - LOOMCACHE_MAXMEMORY=0
replicas:
  - name: loomcache
    count: 1
