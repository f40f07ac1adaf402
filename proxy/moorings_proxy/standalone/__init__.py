"""Standalone proxy, `moorings proxy`: replaces kube-proxy on any Kubernetes control plane, with kube-proxy's metrics and health checks.

`run` runs a backend with a kubeconfig, and `from_cluster` does so for the Helm chart. `dns` adds cluster DNS; `cleanup` removes a backend.
"""
