apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
  annotations:
    loomcache/master-port: "true"  # For the component `tls`.
spec:
  template:
    spec:
      containers:
        - name: loomcache
          # Services find their target by the name `redis` in each pod, so they also serve during a
          # rollout that adds this port.
          ports:
            - name: redis
              containerPort: 6381
            - name: node
              containerPort: 6379
