apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  template:
    spec:
      containers:
        - name: loomcache
          args:
            - /etc/loomcache/users/users.conf
          volumeMounts:
            - name: users
              mountPath: /etc/loomcache/users
              readOnly: true
      volumes:
        - name: users
          secret:
            secretName: loomcache-users
            defaultMode: 0440
