"""Transport `wireguard`: encrypts what pods send to other nodes and their pods.

Start at `transport`. `peers`, `peer_plan` and `routing` compute what the link needs, and are pure. `device` keeps its settings, and `keys`
the node's key. `other_sites` handles peers in other sites, and `rotation` is the command's side of a key rotation.
"""
