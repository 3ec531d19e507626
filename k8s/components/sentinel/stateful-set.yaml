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
            - name: sentinel
              containerPort: 26379
          env:
            # Only the TLS component has this key. It cannot set the variable itself, because
            # pods without a Sentinel port would refuse it.
            - name: LOOMCACHE_SENTINEL_TLS
              valueFrom:
                configMapKeyRef:
                  name: loomcache
                  key: SENTINEL_TLS
                  optional: true
