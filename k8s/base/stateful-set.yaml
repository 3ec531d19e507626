apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
spec:
  replicas: 3
  serviceName: loomcache-headless
  # All pods start at once, and find each other. One after the other would never end: the first is
  # ready only with a majority, and the second would start only when the first is ready.
  podManagementPolicy: Parallel
  # An upgrade replaces one pod at a time, and goes on when it is ready: caught up again.
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  # Data outlives a pod, scaling in, and the deletion of the set.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: loomcache
  template:
    metadata:
      labels:
        app.kubernetes.io/name: loomcache
    spec:
      serviceAccountName: loomcache
      automountServiceAccountToken: false
      # The Service loomcache would put LOOMCACHE_PORT=tcp://... into the environment, where the
      # server looks for its settings.
      enableServiceLinks: false
      # Five seconds of preStop, up to nine in which leaderships and clients move, a slow disk.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # Gives the volume to the group that the server runs as, else it could not write there.
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: loomcache
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: loomcache
      containers:
        - name: loomcache
          image: loomcache
          imagePullPolicy: IfNotPresent
          ports:
            - name: redis
              containerPort: 6379
            - name: bus
              containerPort: 16379
            - name: http
              containerPort: 8080
          envFrom:
            - configMapRef:
                name: loomcache
          env:
            # By these a pod knows its own name in DNS, which it tells clients and other nodes.
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # Kubernetes 1.35 and newer copies the label from the machine to the pod; without it the
            # value is empty, and zones do not matter.
            - name: LOOMCACHE_NODE_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: LOOMCACHE_REQUIREPASS
              valueFrom:
                secretKeyRef:
                  name: loomcache-password
                  key: password
          # Alive: the threads' loops turn. Failing restarts the container, so nothing that another
          # pod or the disk is to blame for may fail it.
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready: a member of the cluster, caught up, its partitions have leaders. Only then does
          # the Service loomcache send clients here, and does an upgrade go on to the next pod.
          # The headless Service lists unready pods too, so an empty answer from DNS is a fault.
          readinessProbe:
            httpGet:
              path: /readyz?dns=required
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # The server answers /livez while it still loads its data; only what comes before that (opening
          # what a crash left on a slow volume) has to fit into these ten minutes.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          lifecycle:
            # The pod is out of the Service at once, but not everywhere at once: what is still sent
            # here meanwhile is served. The image has no program that could sleep, so the kubelet does
            # (Kubernetes 1.30 and newer).
            preStop:
              sleep:
                seconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            # The log is in wal/ below it, checkpoints are beside that.
            - name: data
              mountPath: /var/lib/loomcache
            - name: pod
              mountPath: /etc/loomcache/pod
              readOnly: true
      volumes:
        # The kubelet lowers no memory limit below the memory in use. This file has the new limit
        # first, so that the server can shrink.
        - name: pod
          downwardAPI:
            items:
              - path: memory-limit
                resourceFieldRef: {containerName: loomcache, resource: limits.memory, divisor: "1"}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: loomcache
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
