apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
  annotations:
    # ingress-nginx takes 1 MB unless told otherwise; the server takes values of 64 MiB.
    nginx.ingress.kubernetes.io/proxy-body-size: 64m
spec:
  # The data and nothing else: the console, probes and metrics stay inside.
  rules:
    - host: loomcache.example.com
      http:
        paths:
          - path: /v1/keys
            pathType: Prefix
            backend:
              service:
                name: loomcache
                port:
                  name: http
          - path: /v1/leases
            pathType: Prefix
            backend:
              service:
                name: loomcache
                port:
                  name: http
          - path: /v1/tags
            pathType: Prefix
            backend:
              service:
                name: loomcache
                port:
                  name: http
  # Passwords travel in requests.
  tls:
    - hosts:
        - loomcache.example.com
      secretName: loomcache-ingress-tls
