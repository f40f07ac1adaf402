"""The node agent: one process that runs the kubelet, the pod network, the service proxy, DNS and the storage drivers of its node.

`main` connects to the API server and starts all components. Backends run through swaps/PORT/node.py, so they can be replaced while the
agent runs. `safeguards` protects pods until the backends start, and `network_readiness` says whether the pod network is ready.
`housekeeping` runs eviction, image collection and over-commit. `nat_traversal` detects NAT, and then opens `reverse_tunnels`.
"""
