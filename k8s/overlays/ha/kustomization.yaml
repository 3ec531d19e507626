# Redis Cluster for production: three pods on three machines, spread over zones.
#   kubectl create secret generic loomcache-password --from-literal=password="$(openssl rand -hex 24)"
#   kubectl apply -k k8s/overlays/ha
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
components:
  - ../../components/separate-machines
  # Take what there is a use for:
  # - ../../components/ingress
  # - ../../components/service-monitor
  # - ../../components/dashboard
  # - ../../components/tls
  # - ../../components/alerts
  # - ../../components/external
  # - ../../components/users
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_THREADS=2
patches:
  - path: stateful-set.yaml
