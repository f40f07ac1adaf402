"""Swaps of backends on a running cluster; docs/guides/swaps.md is the user's view.

    command  swap_planning (the plan) > starting_point; swapping (the progress) > requests (creates a BackendSwap and watches it)
    server   controller (the queue) > phases (one swap) > PORT/steps.py > run (what steps are given) > stored_file
    node     PORT/node.py > follower
    shared   choice (a port's section of the cluster file), backend_swap (the object), shown_plan (its `spec.plan`),
             directives (between server and nodes)

PORT is `network`, `services`, `dns`, `gateway`, `storage`, `cloud` or `store`.
`ranges` changes the address ranges in the same way. `api` adds the kind BackendSwap to the API server.
`forecast` says what a swap would take away, and `node_needs` what the backends lose with a node or its labels.
After a swap, `outside` verifies the addresses in use, and `health` the workloads.
Agents need only the node's part and the shared modules, so the packages' `__init__` files import nothing.
"""
