"""Swaps of the store, in which nodes have no part. `steps` leads them, and `kubernetes.store.swap` copies the data."""
