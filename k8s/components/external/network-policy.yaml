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
      ports:
        - port: 6379
        - port: 6381
