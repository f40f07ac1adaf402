"""Transports: how a node reaches the pods of other nodes, one module or package each (`vxlan`, `wireguard`, `routed`, `underlay`)."""
