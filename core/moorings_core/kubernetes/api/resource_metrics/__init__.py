"""The resource metrics API (metrics.k8s.io) for `kubectl top` and autoscalers, computed from the kubelets' counters on request.

`endpoint` answers requests, `scraper` asks the kubelets, `samples` computes the usage, and `objects` builds the response.
"""
