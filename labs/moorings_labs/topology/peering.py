"""How nodes make load balancers and pod ranges known in a topology: by BGP to the routers of their switch, else on one switch."""

from moorings_core.ports.cluster import ClusterConfig, LabConfig, LabNode
from moorings_core.ports.sites import SITE
from moorings_core.ports.topology import MAIN_SWITCH, NODES_ASN, SWITCH_LABEL
from moorings_labs.layout import FIRST_BALANCER, Layout, State

from .derivation import derive

NO_BALANCERS = "node.kubernetes.io/exclude-from-external-load-balancers"


def bgp_parameters(layout: Layout, lab: LabConfig) -> dict[str, object]:
    """Return the parameter `bgp` of `routed` and `metal`; it is empty unless a node has a BGP router on its first switch."""
    if not bgp_switches(lab).intersection(node_switches(lab)):
        return {}
    topology = derive(State(layout.name, layout.number, ()), ClusterConfig(lab=lab))
    peers = [
        {"address": topology.link(f"{router.name}:{switch}").ends[0].ips[0], "asn": router.asn, "nodeSelector": {SWITCH_LABEL: switch}}
        for router in lab.topology.routers
        for switch in router.switches
        if router.asn
    ]
    return {"asn": NODES_ASN, "peers": peers}


def pool_segment(lab: LabConfig) -> int:
    """Return the /24 with the load balancers' addresses: with BGP the routers', else that of the first node outside of NAT."""
    if bgp_switches(lab).intersection(node_switches(lab)):
        return len(lab.topology.switches)
    hidden = {router.site for router in lab.topology.routers if router.nat}
    return lab.topology.index_of(next((switch for switch in node_switches(lab) if switch not in hidden), MAIN_SWITCH))


def labels(layout: Layout, config: ClusterConfig, node: LabNode) -> dict[str, str]:
    """Return what a topology adds to a node's labels. A node must not take an address whose ARP requests it never hears."""
    own = {SWITCH_LABEL: node.switches[0]}
    if site := next(switch.site for switch in config.lab.topology.switches if switch.name == node.switches[0]):
        own[SITE] = node.labels.get(SITE, site)
    pools = config.cloud.parameters.get("pools") or []
    for index, switch in enumerate(config.lab.topology.switches):
        is_pool = len(pools) == 1 and str(pools[0]).startswith(f"{layout.address(FIRST_BALANCER, index)}-")
        if is_pool and switch.name not in node.switches:
            own[NO_BALANCERS] = "true"
    return own


def node_switches(lab: LabConfig) -> list[str]:
    """Return the first switch of each node that runs pods."""
    return [node.switches[0] for node in lab.nodes if "node" in node.roles]


def bgp_switches(lab: LabConfig) -> set[str]:
    """Return the switches that have a BGP router."""
    return {switch for router in lab.topology.routers if router.asn for switch in router.switches}
