# For the nodes themselves: one DNS name for each pod, and SRV records of the port named bus. Pods
# find each other by it before any of them is ready, since readiness needs the cluster.
apiVersion: v1
kind: Service
metadata:
  name: loomcache-headless
  labels:
    app.kubernetes.io/name: loomcache
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: loomcache
  ports:
    - name: bus
      port: 16379
      targetPort: bus
    - name: redis
      port: 6379
      targetPort: 6379
    - name: http
      port: 8080
      targetPort: http
---
# For clients: any pod that is ready. A client that knows clusters asks it for the others' names.
apiVersion: v1
kind: Service
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
    app.kubernetes.io/component: clients
spec:
  type: ClusterIP
  # A pod in the client's zone, if one is ready. Kubernetes 1.30 ignores this.
  trafficDistribution: PreferClose
  selector:
    app.kubernetes.io/name: loomcache
  ports:
    - name: redis
      port: 6379
      targetPort: redis
    - name: http
      port: 8080
      targetPort: http
