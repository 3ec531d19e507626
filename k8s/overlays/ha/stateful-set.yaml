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
              cpu: "2"
              memory: 8Gi
            limits:
              memory: 8Gi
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
            storage: 50Gi
