"""Gives veth links an MTU, a rate, delay, jitter and loss. Knows namespaces and interfaces, but neither labs nor topologies.

`shaper` is the way in. It records each direction (`directions`) and applies it by `netem`, or else by `queue_rules` and the `relay`.
"""
