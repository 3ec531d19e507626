# For pods that appear as one Redis: the Services lead to a port at which every pod presents itself
# as the master. List this component before `tls`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_MASTER_PORT=6381
patches:
  - path: stateful-set.yaml
