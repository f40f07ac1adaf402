"""Plans moves before any is created, for `moorings volume` and for storage swaps.

`moves` checks them against a `cluster_view`, and creates them. `claim_groups` finds the claims that have to move together, and
`rescheduling` asks whether their pods would fit beside the new volumes.
"""
