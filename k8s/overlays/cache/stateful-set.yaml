apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  template:
    spec:
      containers:
        - name: loomcache
          resources:
            requests:
              memory: 2Gi
            limits:
              memory: 2Gi
  # A volume keeps the node's identity, and the snapshots that restore a restarted pod. It needs
  # twice the memory.
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: loomcache
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 5Gi
