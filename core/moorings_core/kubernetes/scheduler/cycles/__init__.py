"""The steps for one pod: `scheduling_cycle` decides, `binding_cycle` writes, and `failure_handler` parks the pod or preempts others."""
