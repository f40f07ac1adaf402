"""Where a capture listens: the interfaces that a target means, and who sends on them."""

from dataclasses import dataclass

from moorings_core.kernel import rtnetlink
from moorings_labs import endpoints
from moorings_labs.endpoints import Endpoint
from moorings_labs.instruments import sources
from moorings_labs.instruments.errors import BadArgument
from moorings_labs.lab import Lab
from moorings_labs.links.ends import End

MAC_LENGTH = len("00:00:00:00:00:00")


@dataclass(frozen=True, slots=True)
class Point:
    """senders: by the name of each interface, the ends of its veth; none for a tunnel, a bridge or loopback, which have no wire."""

    name: str
    netns: str
    senders: dict[str, tuple[End, ...]]


def find(lab: Lab, target: str, interface: str, namespace: str) -> Point:
    """Return the point of an endpoint, or of a link "A:B", which is its end at A. Raises BadArgument, LabError, NotInTopology."""
    if ":" in target:
        if interface:
            raise BadArgument(f"{target} is a link, which has no interface to choose")
        link = lab.topology.link(target)
        ends = [end for end in link.ends if lab.topology.device(end.device).kind != "machine"]
        end = next((end for end in ends if target.startswith(f"{end.device}:")), ends[0])
        target = end.device
        interface = end.name
    endpoint = sources.resolve(lab, target, namespace)
    links = [link for link in _links(endpoint.netns) if len(link.mac) == MAC_LENGTH]
    is_pod = endpoint.kind == "pod" and not endpoint.host_network
    peers = _peers_of_pod(lab, endpoint) if is_pod else _peers_of_device(lab, endpoint.node)
    names = [link.name for link in links if link.up and link.name != "lo"] if is_pod else list(peers)
    if interface:
        if interface not in (link.name for link in links):
            raise BadArgument(f"{endpoint} has no Ethernet interface {interface!r}; it has {', '.join(link.name for link in links[:20])}")
        names = [interface]
        if not is_pod and interface not in peers:
            peers = _pod_ends(lab, endpoint.node)
    if not names:
        raise BadArgument(f"{endpoint} has no interface but lo")
    senders = {name: (End(endpoint.netns, name), peers[name]) if name in peers else () for name in names}
    return Point(f"{endpoint} {interface}".strip(), endpoint.netns, dict(senders))


def _peers_of_device(lab: Lab, device: str) -> dict[str, End]:
    netns = {endpoint.name: endpoint.netns for endpoint in endpoints.devices(lab)}
    peers = {link.end(device).name: link.peer(device) for link in lab.topology.links_of(device)}
    return {name: End(netns[peer.device], peer.name) for name, peer in peers.items()}


def _peers_of_pod(lab: Lab, pod: Endpoint) -> dict[str, End]:
    node = endpoints.resolve(lab, pod.node)
    outer = {(link.index, link.peer): End(node.netns, link.name) for link in _links(node.netns) if link.kind == "veth"}
    return {link.name: outer[link.peer, link.index] for link in _links(pod.netns) if (link.peer, link.index) in outer}


def _pod_ends(lab: Lab, node: str) -> dict[str, End]:
    """Return the pods' ends of a node's veths, by the name of the node's end."""
    pods = [pod for pod in endpoints.pods(lab) if pod.node == node and not pod.host_network]
    return {outer.interface: End(pod.netns, name) for pod in pods for name, outer in _peers_of_pod(lab, pod).items()}


def _links(netns: str) -> list[rtnetlink.Link]:
    with rtnetlink.connect(netns) as connection:
        return connection.links()
