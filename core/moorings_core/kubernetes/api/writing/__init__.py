"""Create, update, patch and delete, and the subresources that write. Start at `writes`.

`write_planner` defaults, admits and validates an object, and `committer` stores it. `patcher`, `deletions`, `eviction` and `scale` handle
their kinds of request. The most frequent writes have shorter paths: `lease_renewal`, `pod_binding`, `pod_replicas` and `pod_status`.
"""
