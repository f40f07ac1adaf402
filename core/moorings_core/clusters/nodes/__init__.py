"""Adds nodes to a running cluster and removes them.

A node joins with one of the `join_tokens`, or with `credentials` issued on the server. `cloud_nodes` adds and removes a cloud's machines,
and `node_removal` has the steps that labs and clouds share.
"""
