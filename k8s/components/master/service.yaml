apiVersion: v1
kind: Service
metadata:
  name: loomcache-master
  labels:
    app.kubernetes.io/name: loomcache
    app.kubernetes.io/component: master
spec:
  type: ClusterIP
  # The pods add the name of the master's pod. Until they do, the Service leads to all of them.
  selector:
    app.kubernetes.io/name: loomcache
  ports:
    - name: redis
      port: 6379
      targetPort: redis
    - name: http
      port: 8080
      targetPort: http
