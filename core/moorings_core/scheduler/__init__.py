"""The scheduler: assigns pods to nodes with a scheduling queue, node state as numpy columns, filters, scores and batched binding.

- `scheduler`: the loop; `components`: which part is given what; `offline`: the same parts without a client
- `configuration`, `profile`: what is enabled; `framework`, `plugins`: plugins with state of their own; `extender_cycle`: those behind HTTP
- `event_handlers`: what informers report changes `scheduler_cache` and requeues pods (`requeuer`); `cluster_events` says which changes do
- `scheduling_cycle`: decides for one pod by `schedule_one` (filters and scores), its fast path `node_ranking`, and `preemption`
- `binding_cycle`: assume, bind, forget; `failure_handler`: what becomes of a pod without a node; `preemption_executor`: deletes victims
- `gang_cycle`: decides for the pods of a PodGroup together, by `gang_trial`; `gangs`: how the `gang_*` modules are put together

All others but `extender` and the events' recorders are pure: no clock, no I/O, no logging.
Pods, Nodes and claims come in by informers; Bindings, conditions and events go out.
"""
