# The Service loomcache-master, for an overlay that appears as one Redis. List this component before
# `tls`, which adds its port to the Service.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
  - role.yaml
  - pod-names.yaml
  - network-policy.yaml
components:
  - ../master-port
configurations:
  - names.yaml
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_MASTER_SERVICE=loomcache-master
patches:
  - path: stateful-set.yaml
