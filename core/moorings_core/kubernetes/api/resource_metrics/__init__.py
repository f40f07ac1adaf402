"""The resource metrics API (metrics.k8s.io) for `kubectl top` and autoscalers, computed from the kubelets' counters on request."""
