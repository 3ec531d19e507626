# Volumes of another class and size. Every write waits for a sync, so choose disks with low latency. This
# cannot change once the StatefulSet exists.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: stateful-set.yaml
