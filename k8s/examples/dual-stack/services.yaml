apiVersion: v1
kind: Service
metadata:
  name: loomcache
spec:
  ipFamilyPolicy: PreferDualStack
