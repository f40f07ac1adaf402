"""Bare-metal load balancer: addresses for Services of type LoadBalancer, from pools, announced by the nodes themselves.

Beside the API server `controller` gives Services their addresses. Pure: `pools`, `pool_objects` (pools that are objects), `allocate`
(what Services ask for), `allocator` with `held_addresses` and `waiting_services`.

On each node `speaker` decides which addresses the node may announce (`eligibility`: pure). `layer2` answers ARP and neighbour discovery
for those that fall to it: `ownership` (pure) says which, by heartbeats between the nodes (`heartbeat`, `heartbeat_*`); `announcer`
and the responders have the frames. `handover` keeps connections when an address moves. `bgp` tells routers. The data path is the
proxy's: it translates the address on whichever node the packets come to.
`egress` has namespaces' egress addresses elected in the same way, and `api_address` the one that the servers share.
`links` chooses the links for each address. `metallb` reads MetalLB's own kinds. `forecast` tells a plan what other parameters would lose.
Data: Services, EndpointSlices, Nodes, IPAddressPools in; Service and pool statuses, Leases, frames and routes out.
"""

from .backend import check, create

__all__ = ["check", "create"]
