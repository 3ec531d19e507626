apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  # Data lives as long as its pod does.
  volumeClaimTemplates: null
  template:
    spec:
      containers:
        - name: loomcache
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 512Mi
      volumes:
        - name: data
          emptyDir:
            sizeLimit: 2Gi
