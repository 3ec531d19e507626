# A load balancer for Redis clients outside Kubernetes. They cannot reach pods by name, so pods forward
# commands instead of answering MOVED. Replace 192.0.2.0/24, which admits nobody, with their addresses.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
  - network-policy.yaml
configMapGenerator:
  - name: loomcache-external
    literals:
      - LOOMCACHE_CLUSTER_VIEW=forwarding
patches:
  - path: default-view.yaml
    target:
      kind: StatefulSet
      name: loomcache
