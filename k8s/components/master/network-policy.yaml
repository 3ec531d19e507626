# Lets the pods reach Kubernetes' API, which no selector can name.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loomcache-master
  labels:
    app.kubernetes.io/name: loomcache
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: loomcache
  policyTypes:
    - Egress
  egress:
    - ports:
        - port: 443
        - port: 6443
        - port: 8443
