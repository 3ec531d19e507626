# Requires a machine for each pod. The base only prefers that.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: stateful-set.yaml
