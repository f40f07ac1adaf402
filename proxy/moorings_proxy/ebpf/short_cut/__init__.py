"""The short cut: tc programs forward TCP between pods of different nodes past netfilter. See docs/guides/short-cut.md.

`keeper` keeps the `programs` in step with the node. `inspection` finds the pods that qualify, and `flow_table` has their connections.
"""
