"""Plans which pods have to leave for one that fits nowhere, as upstream's plugin DefaultPreemption does.

Start at `preemption`. `victims` chooses the pods on one node, `victim_selection` chooses the node, and `nominator` reserves the room.
"""
