"""Changes the MTU of a running pod without dropping a packet.

A veth end silently drops what exceeds its MTU, and nodes do not change at the same instant. So during a swap the link has the larger
MTU, and the pod's default routes limit what it sends to the smaller one. Established TCP connections follow the route.
Source: Linux net/core/dev.c, __dev_forward_skb; net/ipv4/tcp_output.c, tcp_current_mss.
"""

from typing import NamedTuple

from moorings_core.kernel import rtnetlink
from moorings_core.ports.network import Attachment

from . import veth

IPV6_MINIMUM = 1280
"""Below it, the kernel removes a link's IPv6 addresses"""


class PodMtu(NamedTuple):
    """link: the MTU of both veth ends; limit: that of the default routes, 0 without one."""

    link: int
    limit: int = 0


def apply(attachment: Attachment, wanted: PodMtu) -> bool:
    """Return whether the pod has the MTU now. It keeps an MTU or a route that the pod or a chained plugin has set.

    Blocks. Raises RtnetlinkError, OSError.
    """
    if (wanted.limit or wanted.link) < IPV6_MINIMUM and veth.GATEWAY6 in attachment.gateways:
        return False
    with rtnetlink.connect() as node, rtnetlink.connect(attachment.netns) as pod:
        near = node.link(attachment.host_link)
        far = pod.link(attachment.key.interface)
        if near is None or far is None or far.mtu not in (attachment.mtu, near.mtu, wanted.link):
            return False
        ours = [route for route in veth.pod_routes(attachment) if route.gateway]
        defaults = [route for family in (2, 10) for route in pod.routes(family) if route in ours]
        if {near.mtu, far.mtu} != {wanted.link}:
            pod.apply([rtnetlink.put_route(route, min(near.mtu, far.mtu, wanted.limit or wanted.link)) for route in defaults])
            # The node's end is never the larger one: it answers an oversized packet with ICMP, the pod's end would not.
            ends = [(node, near), (pod, far)] if wanted.link < far.mtu else [(pod, far), (node, near)]
            for connection, link in ends:
                connection.apply([rtnetlink.set_link(link.index, mtu=wanted.link)])
        pod.apply([rtnetlink.put_route(route, wanted.limit) for route in defaults])
    return True
