"""Which nodes a pod's volumes allow, and the binding of its claims.

Start at `volume_filter` and `volume_binding`. `unbound_claims` finds where claims can get volumes, among the `available_volumes` and the
`storage_capacities`. `node_volume_limits` checks how many volumes a node can attach.
"""
