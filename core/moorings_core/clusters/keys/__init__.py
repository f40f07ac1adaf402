"""Rotates the cluster's CA and its key for encryption at rest."""
