# Schedules the pods before ordinary ones, and evicts them later. The class belongs to no namespace, so create
# it once: kubectl create priorityclass loomcache --value=1000000
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: stateful-set.yaml
