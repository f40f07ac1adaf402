"""What the scheduler knows of nodes and pods: informers, the node table as numpy columns, and the indexes on it.

Start at `node_info`, the table, and `pod_info`. `position_changes` tells caches which nodes have changed. `affinity_index`, `matching_pods`
and `domain_tally` count pods for affinity and topology spread.
"""
