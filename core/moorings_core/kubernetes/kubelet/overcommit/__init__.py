"""Over-commit: what pods request and don't use is published as extended resources, for pods that ask for those.

`reservations` estimates and `reclaimed_pods` decides (both pure); `meter` measures; `manager` publishes, throttles and evicts. The agent
imports this package only where the cluster file has `kubelet.overcommit.enabled`.
"""
