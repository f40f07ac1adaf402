"""The kubelet: runs the pods assigned to its node and reports their status.

- Pods: start at `pod_workers`, which has a worker for each. `pod_actions`, `container_spec` and `pod_status` decide, and are pure.
  `pod_starter`, `probes`, `image_manager` and `termination` act, and `allocation_manager` resizes running pods.
- Storage and devices: `volumes` sets up a pod's volumes, `csi` registers drivers and mounts theirs, and `dra` prepares ResourceClaims.
- The node: `node_status` registers it and renews its lease. `eviction`, `image_gc` and `overcommit` manage its resources, and
  `node_shutdown` ends its pods.
- The kubelet's API: `server` serves `pod_logs`, the `streams` of exec and port-forward, and the usage from `stats_provider`.

Pods, ConfigMaps and Secrets come in by informers and gets; CRI calls and status patches go out.
`dra` and `overcommit` are imported on first use.
"""
