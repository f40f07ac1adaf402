"""Certificates (`authority`) with `renewal` and `ca_rotation`, service account tokens (`jwt_keys`) and `kubeconfig` files.

Nothing here opens a connection or authorizes anything. Keys come from and go to files that only their owner can read.
"""
