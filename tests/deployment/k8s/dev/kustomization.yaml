# A small cluster with an Ingress, for the tests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../k8s/overlays/one-redis
components:
  - ../../../../k8s/components/dev
  - ../../../../k8s/components/ingress
