"""A site is a group of nodes that reach each other by their InternalIPs. The main site has the cloud's machines, and no name."""

from .kinds import Node
from .objects import Object, annotation_of, labels_of
from .simulation import REAL_NODES

SITE = "moorings.dev/site"
"""Node label: the site of a node outside of the main one."""
BEHIND_NAT = "moorings.dev/behind-nat"
"""Node annotation, written by its agent: the address from which its connections arrive. Servers reach it by its reverse tunnels."""
WIREGUARD_ENDPOINT = "moorings.dev/wireguard-endpoint"
"""Node annotation, written by an administrator: IP:PORT or :PORT at which other sites reach its WireGuard device."""
WIREGUARD_MTU = "moorings.dev/wireguard-mtu"
"""Node annotation, only in a cluster with several sites: the largest packet that the node's link can carry in the tunnel."""
MAIN_SITE_NODES = f"{REAL_NODES},!{SITE}"
"""Label selector of the nodes that a cloud's controllers may see."""
TUNNELS = "/moorings.dev/v1/tunnels"
"""The API server's path for reverse tunnels: see `api.tunnels`."""
TUNNEL_PROTOCOL = "v1.tunnel.moorings.dev"
"""The WebSocket subprotocol of reverse tunnels."""
CONNECTED = b"connected"
"""An agent's answer when it has connected a tunnel to a port; any other is the reason why it has not."""
PING_SECONDS = 10.0
"""How often an agent pings an idle tunnel, which also keeps its mapping in the NAT."""


def nat_address(node: Node | Object) -> str:
    """Return the public address of a node behind NAT, "" for any other."""
    return annotation_of(node, BEHIND_NAT)


def has_site_label(node: Node | Object) -> bool:
    """Whether a node is declared to be outside of the main site."""
    return SITE in labels_of(node)


def site_of(node: Node | Object) -> str:
    """Return a node's site, "" for the main one. Without a label, the nodes behind one public address are a site."""
    return str(labels_of(node).get(SITE) or nat_address(node))
