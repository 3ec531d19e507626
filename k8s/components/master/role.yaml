# The pods narrow the Service to the master while it is ready. For more pods, add their names here and
# in pod-names.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [get, patch]
    resourceNames: [loomcache-master]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
    resourceNames:
      - loomcache-0
      - loomcache-1
      - loomcache-2
      - loomcache-3
      - loomcache-4
      - loomcache-5
      - loomcache-6
      - loomcache-7
      - loomcache-8
      - loomcache-9
      - loomcache-10
      - loomcache-11
      - loomcache-12
      - loomcache-13
      - loomcache-14
      - loomcache-15
      - loomcache-16
      - loomcache-17
      - loomcache-18
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: loomcache}
subjects:
  - {kind: ServiceAccount, name: loomcache}
