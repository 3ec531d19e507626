apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  # This list replaces the overlay's.
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: loomcache
      spec:
        storageClassName: fast-ssd
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 100Gi
