"""Filters and scores that choose the node of one pod, with their caches and fast paths. Start at `schedule_one`.

The rules are in `node_filters`, `inter_pod_affinity`, `topology_spread` and `resource_scores`. Pods of one `equivalence_class` share
results, on which the fast paths `node_ranking` and `unschedulable_classes` build. `closest_node` explains why a pod waits.
"""
