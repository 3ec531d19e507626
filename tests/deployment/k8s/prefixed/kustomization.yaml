# A second cluster in a namespace, for the tests: its own names, and labels that tell its pods apart.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../everything
namePrefix: second-
labels:
  - pairs:
      app.kubernetes.io/name: second-loomcache
    includeSelectors: true
