"""The scheduler: assigns pods to nodes with a scheduling queue, node state as numpy columns, filters, scores and batched binding.

- `scheduler`: the loop, fed by `scheduling_queue`; `components`: which part is given what; `offline`: the same parts without a client
- `configuration`, `profiles/`: what is enabled; `framework`, `plugins`: plugins with state of their own; `extender`: those behind HTTP
- `event_handlers`: what informers report changes `scheduler_cache`, which holds `state/`, and requeues pods (`requeuer`)
- `cycles/`: decides for one pod by `placement/`, `volumes/` and `default_preemption/`, and writes the result
- `gang_scheduling/`: decides for the pods of a PodGroup together
- `dynamic_resources/`: allocates devices to ResourceClaims

Pods, Nodes and claims come in by informers; Bindings, conditions and events go out. A module that says "Pure" has no clock and no I/O.
"""
