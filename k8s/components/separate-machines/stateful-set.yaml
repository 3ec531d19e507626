apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  template:
    spec:
      affinity:
        podAntiAffinity:
          # Two pods on one machine would fail together, and with them a majority.
          preferredDuringSchedulingIgnoredDuringExecution: null
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: loomcache
