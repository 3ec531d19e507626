# One pod that is a cluster already, and appears as one Redis. More replicas join it. It takes over
# the volume of the overlay `single`.
#   kubectl create secret generic loomcache-password --from-literal=password="$(openssl rand -hex 24)"
#   kubectl apply -k k8s/overlays/growing
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
components:
  - ../../components/master-port
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      # Pod 0 founds the cluster alone, unless another pod has one.
      - LOOMCACHE_BOOTSTRAP_EXPECT=0
      - LOOMCACHE_CLUSTER_ALLOW_JOIN=yes
replicas:
  - name: loomcache
    count: 1
