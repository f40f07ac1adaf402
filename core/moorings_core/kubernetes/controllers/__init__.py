"""The controllers of Kubernetes. Each has a pure `reconcile(key)` that returns intents, which the `framework` applies in batches.

`manager.Manager` runs them all. What a controller knows comes from shared informers through `framework.View`; what it wants goes
out as intents. I/O belongs in `framework` and `manager`, and controllers meet only in the API.

There is one module for each controller; `replicaset` is a good one to read first. A large controller has helpers with its prefix, such as
`job_tracking` for `job`, and `budget_*` belong to `disruption`. Others are shared, such as `pods`, `controller_ref` and
`writes`. The controllers of `volumes` and `devices`, and the `podautoscaler`, are packages.
"""
