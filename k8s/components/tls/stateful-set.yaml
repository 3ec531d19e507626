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
              containerPort: 6380
          volumeMounts:
            - name: tls
              mountPath: /etc/loomcache/tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: loomcache-tls
            # Read by the group of fsGroup, and by nobody else.
            defaultMode: 0440
