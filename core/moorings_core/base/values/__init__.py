"""Scalar values in API objects: quantities, names, the string formats of schemas.

Read as Kubernetes reads them. Pure; nothing here knows a kind.
"""
