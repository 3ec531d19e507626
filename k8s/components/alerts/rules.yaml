# After a change, tools/generate/alerts-page updates docs/operate/alerts.md and the rule file of the chart and the package.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: loomcache
  labels:
    app.kubernetes.io/name: loomcache
    # As in components/service-monitor: the Helm release of your kube-prometheus-stack.
    release: kube-prometheus-stack
spec:
  groups:
    - name: loomcache
      rules:
        - alert: LoomCacheUnavailable
          expr: >-
            max by (namespace, job) (max_over_time(loomcache_ready[6h])) == 1 unless max by (namespace, job)
            (loomcache_ready) == 1
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: No node is ready, though one was within the last six hours.
            description: >-
              Check whether the pods run and can be scheduled. Read /readyz and the log of those that run. Do
              not delete volumes.
        - alert: LoomCacheNoPodReady
          expr: >-
            kube_statefulset_status_replicas_ready{statefulset=~".*loomcache"} == 0 and kube_statefulset_replicas > 0
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: Kubernetes reports no ready pod. This also covers pods that never started.
            description: Read the events in kubectl describe pod. Look for a missing Secret, image, volume or machine.
        - alert: LoomCacheNoLeader
          expr: count without (partition) (loomcache_raft_has_leader == 0)
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: A node knows no leader for some partitions, and refuses their keys.
            description: >-
              Bring a majority of nodes back. If they run, check the cluster port between them with CLUSTER
              HEALTH.
        - alert: LoomCacheReplicasDiffer
          expr: increase(loomcache_verify_mismatches_total[1d]) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: Replicas of a partition hold different data.
            description: >-
              Run CLUSTER VERIFY on this node; its log names the node that differs. Save that volume for a bug
              report, then restart that node with an empty one.
        - alert: LoomCacheDataLost
          expr: loomcache_partitions_lost > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: Partitions lost most of their replicas, and continue without some or all of their keys.
            description: >-
              loomcache-admin check names the partitions. Restore a backup or write the keys again, then run
              loomcache-admin acknowledge.
        - alert: LoomCacheCheckpointFailing
          expr: loomcache_checkpoints_failing > 0
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: Checkpoints fail, so the log grows and writes may be refused.
            description: Read the cause in the log of this node. Usually the volume is full and must be enlarged.
        - alert: LoomCacheValueReadsFailing
          expr: increase(loomcache_tiering_read_errors_total[1h]) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: A value on disk was damaged or could not be read within the last hour.
            description: >-
              Read the log of this node, and check its disk. Without another replica, the value is a miss in a cache and
              an error in a store. If the errors go on, replace the volume.
        - alert: LoomCacheNodeMissing
          expr: min by (namespace, job) (loomcache_cluster_nodes - loomcache_cluster_nodes_connected) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: A member is unreachable.
            description: >-
              Find the node with loomcache-admin status, and restart it. If it is gone for good, replace it or run
              loomcache-admin remove. Postpone upgrades.
        - alert: LoomCachePartitionsAtRisk
          expr: >-
            min by (namespace, job) (loomcache_partitions_at_risk) > 0
            and min by (namespace, job) (loomcache_partitions_under_replicated) > 0
            and max by (namespace, job) (loomcache_cluster_nodes) > 1
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: Partitions lack a replica, and one more death would stop them.
            description: >-
              Read cluster_healing in CLUSTER STATUS, which says why they are not rebuilt. Restart the missing
              node, or add one.
        - alert: LoomCacheUnderReplicated
          expr: >-
            min by (namespace, job) (loomcache_partitions_under_replicated) > 0
            and max by (namespace, job) (loomcache_cluster_nodes) > 1
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: Partitions have fewer replicas than replication-factor.
            description: >-
              Read cluster_healing in CLUSTER STATUS. Add nodes or memory, raise rebalance-bandwidth, or lower the
              replication factor.
        - alert: LoomCacheNotReady
          expr: loomcache_ready == 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: A node runs but does not serve.
            description: Read /readyz of this node, which names the failing check.
        - alert: LoomCacheReplicaBehind
          expr: max without (partition) (loomcache_raft_lag_entries) > 10000
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: A replica does not catch up.
            description: Check the disk, CPU limit and network of this node, or reduce the write rate.
        - alert: LoomCacheWorkStuck
          expr: >-
            loomcache_task_idle_seconds{task!="rebalancing"} > 600
            or min by (namespace, job, task) (loomcache_task_idle_seconds{task="rebalancing"}) > 600
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Replication, a checkpoint, indexing, an election or rebalancing has not advanced for 15 minutes.
            description: >-
              Run loomcache-admin check, which names the remedy.
        - alert: LoomCacheFrequentElections
          expr: max without (partition) (changes(loomcache_raft_term[10m])) > 5
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Leaders keep changing, and each change pauses clients.
            description: >-
              Look for CPU throttling, packet loss (CLUSTER HEALTH) and very large values (SLOWLOG GET).
        - alert: LoomCacheSlowDisk
          expr: rate(loomcache_wal_sync_seconds_sum[5m]) / rate(loomcache_wal_sync_seconds_count[5m]) > 0.05
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Syncing the log takes over 50 ms on average.
            description: Give the volume more IOPS, or move the node to a faster storage class.
        - alert: LoomCacheVolumeFilling
          expr: >-
            kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"data-.*loomcache-[0-9]+"} /
            kubelet_volume_stats_capacity_bytes < 0.2
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: Less than a fifth of a volume is free.
            description: Enlarge the claim. A node with a full disk refuses writes.
        - alert: LoomCacheMemoryFull
          expr: >-
            loomcache_memory_dataset_bytes /
            (loomcache_memory_data_max_bytes > 0 or loomcache_memory_max_bytes > 0) > 0.9 unless
            increase(loomcache_evicted_keys_total[1h]) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: Data takes over 90 % of the memory that it may use, and nothing is being evicted.
            description: >-
              Raise maxmemory or maxmemory-process and the memory limit, add nodes, or choose a maxmemory-policy that evicts.
              With tiering, the full limit may be tiering-max-disk.
        - alert: LoomCacheTooManyClients
          expr: loomcache_clients_connected / loomcache_clients_max > 0.9
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Over 90 % of maxclients are connected.
            description: Look for a connection leak with CLIENT LIST. Then set timeout or raise maxclients.
        - alert: LoomCacheMasterServiceFailing
          expr: loomcache_master_service_failing == 1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: A pod cannot keep the master's Service on the master.
            description: Read the cause in the pod's log. Check the pods' Role, and their way to Kubernetes' API.
        - alert: LoomCacheCertificateExpiring
          expr: loomcache_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: A TLS certificate expires within a week.
            description: Renew it. The server reads the new files without a restart.
        - alert: LoomCacheStandbyBehind
          expr: time() - max by (namespace, job) (loomcache_standby_timestamp_seconds) > 2 * 60
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The standby lacks the latest writes of its source.
            description: Run loomcache-admin check on both sides, and read the log of loomcache-admin follow.
        - alert: LoomCacheContinuousBackupBehind
          expr: time() - max by (namespace, job) (loomcache_continuous_backup_timestamp_seconds) > 10 * 60
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The continuous backup lacks the latest writes.
            description: Read the log of its Deployment or systemd service. If it has ended for good, send CHANGES FORGET with its name.
        - alert: LoomCacheBackupOld
          expr: time() - (max by (namespace, job) (loomcache_last_backup_timestamp_seconds) > 0) > 26 * 3600
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The last good backup is too old.
            description: Read the log of the backup's CronJob or systemd service, then run loomcache-admin backup.
