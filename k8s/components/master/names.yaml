# Where kustomize writes a name again when `namePrefix` changes it.
nameReference:
  - kind: Pod
    version: v1
    fieldSpecs:
      - kind: Role
        path: rules/resourceNames
  - kind: Service
    version: v1
    fieldSpecs:
      - kind: Role
        path: rules/resourceNames
      - kind: ConfigMap
        path: data/LOOMCACHE_MASTER_SERVICE
