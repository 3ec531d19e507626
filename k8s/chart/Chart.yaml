apiVersion: v2
name: loomcache
description: A Redis-compatible cache, replicated with Raft
type: application
version: 0.5.0
appVersion: "0.5.0"
# For the kubelet's preStop sleep.
kubeVersion: ">=1.30.0-0"
keywords: [redis, cache, raft]
annotations:
  licenses: Apache-2.0
