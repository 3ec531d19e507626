apiVersion: v1
kind: Service
metadata:
  name: loomcache-external
  labels:
    app.kubernetes.io/name: loomcache
    app.kubernetes.io/component: external
spec:
  type: LoadBalancer
  # Keeps the client's address, which the NetworkPolicy checks.
  externalTrafficPolicy: Local
  loadBalancerSourceRanges:
    - 192.0.2.0/24
  selector:
    app.kubernetes.io/name: loomcache
  ports:
    - name: redis
      port: 6379
      targetPort: redis
