# Runs the pods on machines that have the label dedicated=cache and the taint dedicated=cache:NoSchedule.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: stateful-set.yaml
