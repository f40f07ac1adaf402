"""BGP by bird2, for whatever on a node has routes to announce: the pod network, load balancers.

A router accepts one session from an address, so a node has one bird: each component names its sessions and routes, and those of all are put
together. `sessions` and `configuration` are pure, `daemon` runs the process. Nothing here knows what the routes are for.
"""
