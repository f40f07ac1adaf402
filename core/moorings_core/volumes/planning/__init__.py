"""Plans moves before any is created, for `moorings volume` and for storage swaps.

`moves` checks them against a `cluster_view`, and creates them. `claim_groups` finds the claims that have to move together, and
`rescheduling` asks whether their pods would fit beside the new volumes. `placement_losses` names what the new places cost, and `fullness`
compares the data that `measuring` finds with the `traits` of the volumes of a `driver_set`.
"""
