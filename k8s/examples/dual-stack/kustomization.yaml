# IPv4 and IPv6 addresses for both Services. The server listens on both by default.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: services.yaml
