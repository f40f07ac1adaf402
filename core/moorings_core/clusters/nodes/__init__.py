"""Adds nodes to a running cluster and removes them."""
