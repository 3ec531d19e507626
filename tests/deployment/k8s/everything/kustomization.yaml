# Production with every option taken, for the tests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../k8s/overlays/ha
components:
  - ../../../../k8s/components/ingress
  - ../../../../k8s/components/service-monitor
  - ../../../../k8s/components/dashboard
  - ../../../../k8s/components/tls
  - ../../../../k8s/components/alerts
  - ../../../../k8s/components/external
  - ../../../../k8s/components/users
  - ../../../../k8s/examples/storage-class
  - ../../../../k8s/examples/priority-class
  - ../../../../k8s/examples/tolerations
  - ../../../../k8s/examples/dual-stack
