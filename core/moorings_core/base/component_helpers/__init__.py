"""Helpers on core kinds that the API server, the controllers, the scheduler and the kubelet share, as upstream's component-helpers.

There is one module for each topic, and most are pure. For pods, start at `resource_lists` and `qos`; for nodes, at
`node_affinity` and `tolerations`; for volumes, at `volume_matching`; for plans, at `node_removal` and `workload_health`.
Others hold what moorings' own components have to agree on, such as
`volume_marks`, `claim_records`, `fencing` and `egress_addresses`.
"""
