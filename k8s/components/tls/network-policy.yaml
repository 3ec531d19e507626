# Clients with TLS, as the base's policy lets in those without.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loomcache-tls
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
        - namespaceSelector: {}
          podSelector:
            # An expression, since kustomize adds labels of an overlay to `matchLabels`.
            matchExpressions:
              - key: loomcache-client
                operator: In
                values: ["true"]
      ports:
        - port: 6380
        - port: 6382
