# IPv4 and IPv6 addresses for the Services inside Kubernetes. The server listens on both by default.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: services.yaml
    target:
      kind: Service
      name: loomcache(-headless|-master)?
