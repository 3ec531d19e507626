# Sentinel's port together with TLS, for the tests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../sentinel
components:
  - ../../../../k8s/components/tls
