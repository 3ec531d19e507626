# Opens the Sentinel port to the clients that the base admits.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loomcache-sentinel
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
        - port: 26379
