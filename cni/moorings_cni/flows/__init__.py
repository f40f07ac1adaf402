"""A node's flow log: packets from NFLOG and objects from the API in, records for `moorings flows` out. It changes no verdict.

The rules are in `flow_rules.py`, because the policies' table has a part of them. Nothing here runs unless a reader is watching.
"""
