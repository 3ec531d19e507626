# For trying things out on a laptop (kind, minikube): little memory, no volumes, and the password "dev".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_MAXMEMORY=128mb
      - LOOMCACHE_LOGLEVEL=verbose
secretGenerator:
  - name: loomcache-password
    literals:
      - password=dev
patches:
  - path: stateful-set.yaml
