"""Nodes as Kubernetes would run them: a StatefulSet of pods in network namespaces, and its DNS."""
