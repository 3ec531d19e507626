# `namePrefix` rewrites a name in the Role only if an object has that name. These objects stand for
# the StatefulSet's pods. Their annotation keeps them out of kustomize's output.
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Pod
    metadata:
      name: loomcache-0
      annotations: &local {config.kubernetes.io/local-config: "true"}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-1, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-2, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-3, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-4, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-5, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-6, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-7, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-8, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-9, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-10, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-11, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-12, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-13, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-14, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-15, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-16, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-17, annotations: *local}}
  - {apiVersion: v1, kind: Pod, metadata: {name: loomcache-18, annotations: *local}}
