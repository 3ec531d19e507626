# What the component `master-port` does for clients without TLS.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  template:
    spec:
      containers:
        - name: loomcache
          ports:
            - name: redis-tls
              containerPort: 6382
            - name: node-tls
              containerPort: 6380
          env:
            - name: LOOMCACHE_TLS_MASTER_PORT
              value: "6382"
