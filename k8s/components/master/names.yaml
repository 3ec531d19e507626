# Tells kustomize that the Role names the pods of pod-names.yaml.
nameReference:
  - kind: Pod
    version: v1
    fieldSpecs:
      - kind: Role
        path: rules/resourceNames
