"""Swaps of the cloud. Both clouds run until every Service has a working new address.

`steps` leads the swap. `server` and `node` run the `components` of both clouds, `marks` records which address belongs to which, and
`departure` has the old cloud give up its Services. If only parameters change, `announcements` compares the nodes' `reach_reports` before
and afterwards, and `resources` the cloud's own plans; `address_users` finds the objects that depend on an address.
"""
