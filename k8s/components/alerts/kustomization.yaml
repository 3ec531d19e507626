# Alerts for the Prometheus operator; they need components/service-monitor. The rules cover every LoomCache
# that Prometheus scrapes, so add them to one deployment only.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rules.yaml
