"""What the server hands out to new objects: cluster IPs and node ports.

`allocation_hooks` is the interface. `service_transaction` implements it for Services, with `cluster_ip_allocator` and `node_ports`.
"""
