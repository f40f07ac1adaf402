"""The networking code that backends and swaps share: what Nodes say about their ranges, addresses and transports, and BGP.

- Peers: `peers` parses them from Nodes, and `peer_cache` keeps them current. `range_holders` and `peer_claims` handle conflicting claims.
- Transports: `announcements` decides which ones a node uses, and `transport_keeper` keeps them so. `probe_pod` sends test traffic.
- The gateway: `gateway_identity` and `gateway_ports` tell network policies about it.
- BGP: `bird` runs one process on each node, which announces both pod ranges and load balancer addresses.
"""
