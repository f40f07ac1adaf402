"""Renews the certificates of servers and nodes, and rotates the cluster's CA and its key for encryption at rest.

- Commands: `ca_rotation_steps` and `ca_rotation_driver` lead a rotation of the CA. `rekey` checks and awaits that of the encryption key.
- Server: `certificates` keeps its certificates valid for its `serving_names`, and `ca_rotation_follower` follows a rotation.
- Node: `certificate_rotation` renews its certificate, and `node_ca_rotation` follows a rotation.
"""
