"""NetworkPolicy on one node: a pure model of networking.k8s.io/v1, and the nftables table that enforces it.

`nftables_enforcer` follows the API on a node, `incremental_compiler` and `set_elements` turn policies into set elements, and
`kernel_table` keeps them in the kernel, under the constant rules of `static_rules`. `model` parses API objects, `trace_verdict` evaluates
policies slowly and with reasons. The modules `cluster_*` do the same for ClusterNetworkPolicies, and `domain_*` for their domain names.
Data: Pods, Namespaces, NetworkPolicies and this node's attachments in; elements of `inet moorings_policy`
out. They stay when the agent stops, and `flush_guard` keeps pods closed if another program deletes them.
`stamps` lets an admitted connection skip the rules until they change.
"""
