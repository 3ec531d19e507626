"""The chart and the overlays on a real Kubernetes; see tests/run kubernetes."""
