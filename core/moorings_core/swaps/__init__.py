"""Swaps of backends on a running cluster; docs/guides/swaps.md is the user's view.

    client   requests creates a BackendSwap and watches it
    server   controller (the queue) > phases (one swap) > PORT/steps.py > run (what steps are given) > stored_file
    node     PORT/node.py > follower
    shared   choice (a port's section of the cluster file), backend_swap (the object), directives (between server and nodes)

Agents import only `node.py`, `follower` and the shared modules, so the packages' `__init__` files import nothing.
"""
