# TLS for clients (port 6380 beside 6379) and between the nodes, which show each other certificates. The
# Secret loomcache-tls holds tls.crt, tls.key and ca.crt, as cert-manager makes them; renewed, they are
# taken up without a restart. It cannot be added to a cluster that runs: nodes with and without it do
# not hear each other.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policy.yaml
configMapGenerator:
  - name: loomcache
    behavior: merge
    literals:
      - LOOMCACHE_TLS_PORT=6380
      - LOOMCACHE_TLS_CLUSTER=yes
      # Clients prove who they are by the password.
      - LOOMCACHE_TLS_AUTH_CLIENTS=no
      - LOOMCACHE_TLS_CERT_FILE=/etc/loomcache/tls/tls.crt
      - LOOMCACHE_TLS_KEY_FILE=/etc/loomcache/tls/tls.key
      - LOOMCACHE_TLS_CA_CERT_FILE=/etc/loomcache/tls/ca.crt
      # With the component `sentinel`, port 26379 speaks TLS and sends its clients to 6380.
      - SENTINEL_TLS=yes
patches:
  - path: stateful-set.yaml
  - path: master-port.yaml
    target:
      kind: StatefulSet
      annotationSelector: loomcache/master-port
  - path: plaintext-ports.yaml
    target:
      kind: NetworkPolicy
      name: loomcache
  - path: headless-service.yaml
  - path: services.yaml
    target:
      kind: Service
      name: loomcache(-master)?
