# Who may talk to the pods, and to whom they may. The components add what they need.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: loomcache
  policyTypes:
    - Ingress
    - Egress
  ingress:
    # The nodes' own links, which are not encrypted unless TLS is set up.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: loomcache
      ports:
        - port: 16379
    # Clients: pods of any namespace that carry this label. Probes come from the pod's own machine,
    # which no policy keeps out.
    - from:
        - namespaceSelector: {}
          podSelector:
            # An expression, since kustomize adds labels of an overlay to `matchLabels`.
            matchExpressions:
              - key: loomcache-client
                operator: In
                values: ["true"]
      ports:
        - port: 6379
        - port: 8080
        - port: 6381  # Of the component `master-port`.
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: loomcache
      ports:
        - port: 16379
    # DNS. Over TCP too: answers about five and more pods do not fit into a plain datagram. To any
    # address, since a cache on the machine itself is no pod that a selector could name; on 5353
    # OpenShift's pods listen.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
