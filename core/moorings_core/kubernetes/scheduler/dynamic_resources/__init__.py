"""The plugin DynamicResources: allocates devices to the ResourceClaims of a pod, and reserves the claims for it before it is bound.

Slices and taint rules go into `catalog`, claims into `claim_tracker`. `feasibility` keeps the allocator's (`structured`) answer by node
for each shape of claims; `cycle_state` filters and scores by it, and `reservation` writes the result.
Source: kube-scheduler's pkg/scheduler/framework/plugins/dynamicresources.
"""
