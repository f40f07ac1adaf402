"""Builds named network namespaces with bridges, veth pairs, addresses and routes, by pyroute2 in a process of its own.

`plan` has the values, `process` is what callers use, and `builder` runs in that process.
"""
