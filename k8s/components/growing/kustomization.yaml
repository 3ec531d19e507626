# For the overlay `one-redis`: one pod that is a cluster already. More replicas join it. It takes over
# the volume of the overlay `single`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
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
