apiVersion: v1
kind: Service
metadata:
  name: loomcache-headless
spec:
  ports:
    - name: redis-tls
      port: 6380
      targetPort: 6380
