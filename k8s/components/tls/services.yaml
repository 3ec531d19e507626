apiVersion: v1
kind: Service
metadata:
  name: loomcache
spec:
  ports:
    - name: redis-tls
      port: 6380
      targetPort: redis-tls
