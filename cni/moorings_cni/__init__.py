"""The CNI plugin: executable, node server, IPAM, veth pairs, masquerade, NetworkPolicy; transports `vxlan`, `routed`, `underlay`.

Imports moorings_core ports, kernel, client, config, log and scheme.selectors only. Data: CNI calls, Nodes, Pods, Namespaces and
NetworkPolicies in; links, addresses, routes and nftables elements out. Which transport is used when is not decided here but by
`moorings_core.network.announcements`.
"""
