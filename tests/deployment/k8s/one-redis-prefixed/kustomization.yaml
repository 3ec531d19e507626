# The recommended overlay as a second cluster in a namespace, for the tests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../k8s/overlays/one-redis
components:
  - ../../../../k8s/components/cache
  - ../../../../k8s/components/growing
  - ../../../../k8s/components/separate-machines
  - ../../../../k8s/components/tls
  - ../../../../k8s/components/external
  - ../../../../k8s/examples/dual-stack
namePrefix: second-
labels:
  - pairs:
      app.kubernetes.io/name: second-loomcache
    includeSelectors: true
