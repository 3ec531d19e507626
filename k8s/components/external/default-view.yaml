# A later source overrides an earlier one, so an overlay that sets the view `one-redis` keeps it.
- op: add
  path: /spec/template/spec/containers/0/envFrom/0
  value:
    configMapRef:
      name: loomcache-external
