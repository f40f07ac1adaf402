"""What egress addresses mean for one node: nftables elements, the tunnel and Events. Pure."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from ipaddress import ip_address

from moorings_core.base.component_helpers.egress_addresses import EgressRequest
from moorings_core.ports.network import Attachment, Peer

from . import egress_rules
from .egress_addresses import Gateway, Notice, applies, choose, holder_notice, pod_notices
from .egress_tunnel import Tunnel, end_of


@dataclass(slots=True)
class EgressPlan:
    """pods: the gateway of each pod address that must use one; None: there is none. held: this node's egress addresses."""

    pods: dict[str, Gateway | None] = field(default_factory=dict)
    held: set[str] = field(default_factory=set)
    notices: set[Notice] = field(default_factory=set)

    def sources(self) -> dict[str, str]:
        """Return the source with which each pod address leaves this node: its own, unless the node holds the egress address."""
        return {pod: gateway.address if gateway and gateway.is_local else pod for pod, gateway in self.pods.items()}

    def elements(self, peers: Sequence[Peer]) -> dict[str, frozenset[str]]:
        """Return the contents of the sets and maps of `egress_rules`."""
        local = {pod: source for pod, source in self.sources().items() if source != pod}
        return egress_rules.contents(self.pods, local, self.held, [end_of(peer) for peer in peers])

    def tunnel(self, own: Peer, peers: Sequence[Peer], pod_mtu: int) -> Tunnel | None:
        """Return the tunnel; None if no traffic can need it."""
        end = end_of(own)
        reachable = {peer.name: peer for peer in peers if (":" in end_of(peer)) == (":" in end)}
        remote = {pod: gateway for pod, gateway in self.pods.items() if gateway and gateway.node.name in reachable}
        clients = list(reachable.values()) if self.held else []
        if not end or not (remote or clients):
            return None
        gateways = {gateway.address: end_of(gateway.node) for gateway in remote.values()}
        return Tunnel(end, pod_mtu, {pod: gateway.address for pod, gateway in remote.items()}, gateways, clients)


def namespace_of(attachment: Attachment) -> str:
    """Return a pod's namespace; "" if the runtime has not named it."""
    return attachment.pod.partition("/")[0]


def plan(requests: Mapping[str, EgressRequest], gateways: Mapping[str, Gateway], pods: Iterable[Attachment], cloud: str) -> EgressPlan:
    """Return a node's plan. requests: by namespace. gateways: by address. cloud: the name of the cloud backend."""
    result = EgressPlan()
    for namespace, request in requests.items():
        for address in request.addresses:
            if address in gateways and gateways[address].is_local:
                result.held.add(address)
                result.notices.add(holder_notice(namespace, gateways[address], cloud))
    # Another IPAM plugin may give an address out again before its former pod is deleted here: the later pod counts.
    for address, namespace in {address: namespace_of(pod) for pod in pods for address in pod.addresses}.items():
        if namespace in requests:
            version = ip_address(address).version
            gateway = choose(requests[namespace], version, gateways)
            result.notices.update(pod_notices(namespace, requests[namespace], version, gateway))
            if applies(requests[namespace], version):
                result.pods[address] = gateway
    return result
