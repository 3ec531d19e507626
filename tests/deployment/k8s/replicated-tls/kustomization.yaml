# Sentinel's port together with TLS, for the tests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../k8s/overlays/replicated
components:
  - ../../../../k8s/components/tls
