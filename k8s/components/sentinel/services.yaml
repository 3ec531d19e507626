apiVersion: v1
kind: Service
metadata:
  name: loomcache
spec:
  ports:
    - name: sentinel
      port: 26379
      targetPort: sentinel
