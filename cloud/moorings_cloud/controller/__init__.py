"""Controllers that run any cloud: Services get load balancers, Nodes learn about their machines, pod ranges get routes.

`create` is what the backend of a cloud calls with its own `create_provider`. `component` runs the controllers: `service_controller` with
`service_sync` (one Service), `shared_resources` and `stack_queue`; `node_controller` with `node_plan` (pure); `route_controller`.
`survey` finds out what they would do, and `outlook` tells that to a swap.
Data: Services and Nodes in; resources of the cloud, statuses, events, taints and labels out.
"""

from .backend import create

__all__ = ["create"]
