apiVersion: v1
kind: Service
metadata:
  name: loomcache-master
  labels:
    app.kubernetes.io/name: loomcache
    app.kubernetes.io/component: master
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: loomcache
    loomcache/master: "true"
  ports:
    - name: redis
      port: 6379
      targetPort: redis
    - name: http
      port: 8080
      targetPort: http
