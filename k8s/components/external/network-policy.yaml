apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loomcache-external
  labels:
    app.kubernetes.io/name: loomcache
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: loomcache
  policyTypes:
    - Ingress
  ingress:
    - from:
        - ipBlock:
            cidr: 192.0.2.0/24
      # The names that the Service may lead to. Only the component `tls` has the second.
      ports:
        - port: redis
        - port: redis-tls
