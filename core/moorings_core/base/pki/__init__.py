"""Certificates (`authority`) with `renewal` and `ca_rotation`, service account tokens (`jwt_keys`) and `kubeconfig` files.

Nodes join with a `join_token` and a `join_request`, or with `node_credentials`. `encryption_keys` has the keys for data at rest.
Nothing here opens a connection or authorizes anything. Keys come from and go to files that only their owner can read.
"""
