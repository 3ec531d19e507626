apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
spec:
  template:
    metadata:
      labels:
        # The master sets "false" on the other pods. If it cannot, the Service leads to all of them.
        loomcache/master: "true"
    spec:
      containers:
        - name: loomcache
          volumeMounts:
            - name: token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
      volumes:
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt, optional: true}
