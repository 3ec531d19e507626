# Only the component `master` binds a role to this account, and mounts its token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
automountServiceAccountToken: false
