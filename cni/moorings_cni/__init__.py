"""The pod network: the CNI plugin, address allocation, the transports between nodes, network policies and the flow log.

- Entry points: `backend` and `component` run in an agent, `standalone` and `from_cluster` without one. `cli` has the commands.
- A CNI call goes from the executable `client` to the node's `server`, and through `add_del_check` to `pod_network`. That takes addresses
  from `ipam`, which keeps a `journal`, and wires the pod with `veth`.
- `transports` reach other nodes. `masquerade` translates traffic that leaves the cluster, and `egress_controller` adds egress addresses.
- `network_policy` enforces policies, and `flows` reads the flow log from NFLOG.

CNI calls, Nodes, Pods, Namespaces and NetworkPolicies come in; links, addresses, routes and nftables elements go out.
`moorings_core.network.announcements` decides which transport is used when. This package imports core, but no other backend package.
"""
