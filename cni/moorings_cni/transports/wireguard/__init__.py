"""Transport `wireguard`: encrypts what pods send to other nodes and their pods.

peers: Nodes as WireGuard peers (pure)      peer_plan: the changes that a device needs (pure)      routing: routes and rules
keys: the node's key      device: keeps its settings      transport: joins them
rotation: the client's side of a key rotation
"""
