"""The gateway controller. It knows no data plane.

Each reconciler is a pure function `(view, key) -> Outcome`. `view` notes what it reads, so it runs again exactly when one of those objects
changes; `writer` makes the API follow the outcome, and `main` connects the three.
The main reconcilers are `ingresses`, `gateways`, `routes` and `classes`. They produce fragments of the routing table, statuses and Events.
"""
