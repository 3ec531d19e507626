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
---
apiVersion: v1
kind: Service
metadata:
  name: loomcache
spec:
  ports:
    - name: sentinel
      port: 26379
      targetPort: sentinel
---
apiVersion: v1
kind: Service
metadata:
  name: loomcache-headless
spec:
  ports:
    - name: sentinel
      port: 26379
      targetPort: sentinel
