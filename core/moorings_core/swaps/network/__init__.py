"""Swaps of the pod network: between moorings' own transports, or as a `handover` to or from a foreign CNI plugin.

- Server: `dispatch` chooses `steps` or `handover_steps`. A handover empties each node (`handover_drain`) and tests it (`pod_probes`).
- Node: `node` runs the backend and its transports, `probes` and `way_out` test them, and `handover_node` switches between them and a
  foreign plugin.
"""
