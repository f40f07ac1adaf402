"""Swaps of the gateway: `steps` lead, `server` runs the chosen controller, and `node` replaces the data plane.

`forecast` says whether the Ingresses would lose their address.
"""
