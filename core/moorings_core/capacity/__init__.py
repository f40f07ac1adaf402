"""Capacity planning: `moorings what-if` and `moorings simulate`. Both decide by the offline scheduler, in the command's own process.

what-if: `snapshot` lists a cluster; `manifests`, `dry_run`, `workloads`, `node_changes` and `drain` say what changes; `scenario` applies
that to a `cluster_copy`; `what_if_report` shows the outcome. Nothing here writes to a cluster.
simulate: `trace_lines`, `trace_values` and `trace` read a trace; `replay` runs it, `compaction` finds the fewest machines, and
`simulation_report` shows both. `trace_generator` makes traces; `svg` draws.
"""
