"""`moorings trace` and `moorings reachability`: real packets, and what became of them.

    reachability > tracer > diagnosis > rule_causes, journey > observer, network_state > signature > destinations, probe, packets, result

The sender's socket decides the outcome. Packet rings and nftrace in every namespace give the path, and the state of the last place on it
gives the cause. All of these belong to file descriptors, so a killed trace needs no clean-up.
"""
