"""Warnings that several kinds share, about `addresses` and deprecated `node_labels`. Those of single kinds are in `kubernetes.apis`."""
