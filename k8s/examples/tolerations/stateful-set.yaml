apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  template:
    spec:
      nodeSelector:
        dedicated: cache
      tolerations:
        - key: dedicated
          operator: Equal
          value: cache
          effect: NoSchedule
