apiVersion: v1
kind: Service
metadata:
  name: loomcache
spec:
  ipFamilyPolicy: PreferDualStack
---
apiVersion: v1
kind: Service
metadata:
  name: loomcache-headless
spec:
  ipFamilyPolicy: PreferDualStack
