"""Swaps of cluster DNS: its settings, its backend, and the handover to and from a DNS server that runs in pods.

In the server, `steps` leads the swap, and `kube_dns` changes the Service's endpoints. `node` runs a node's DNS server, and verifies it with
`probe`. `forecast`, `entries` and `egress_policies` say what would be lost, and `outside_names` asks the target for the names in use.
"""
