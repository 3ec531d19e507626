# What the overlays share: three pods that appear as Redis Cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - service-account.yaml
  - services.yaml
  - stateful-set.yaml
  - disruption-budget.yaml
  - network-policy.yaml
configurations:
  - names.yaml
# Every key is a setting (LOOMCACHE_MAXMEMORY is maxmemory). The generated name carries a hash of the
# content, so that another value restarts the pods one by one.
configMapGenerator:
  - name: loomcache
    envs:
      - settings.env
images:
  - name: loomcache
    newTag: "0.5.0"
