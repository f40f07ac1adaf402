"""Reports a pod range that Google's guest agent has made local to the machine, as it does with alias ranges by default.

Routes to pods win over that route only while Linux merges the tables local and main, which ends with the first `ip rule`.
Source: GoogleCloudPlatform/guest-agent, addresses.go (protocol 66) and README (ip_aliases); Linux, net/ipv4/fib_frontend.c, fib_unmerge.
"""

import socket
from collections.abc import Sequence
from ipaddress import ip_network

from moorings_core.base import problems
from moorings_core.kernel.rtnetlink import connect

PROTOCOL = 66
LOCAL_TABLE = 255
TOPIC = "alias range"
ADVICE = (
    "set `ip_aliases = false` under [IpForwarding] in /etc/default/instance_configs.cfg, and run `ggactl_plugin coreplugin restart` "
    "(with an older guest agent, `systemctl restart google-guest-agent`)"
)


def check(own: Sequence[str]) -> None:
    """Report or clear the problem for this node's pod ranges. Raises RtnetlinkError. Blocks."""
    ranges = [network for network in map(ip_network, own) if network.version == 4]
    routes = []
    if ranges:
        with connect() as connection:
            routes = connection.routes(socket.AF_INET, PROTOCOL, (LOCAL_TABLE,))
    if local := [route.destination for route in routes if any(map(route.destination.overlaps, ranges))]:
        problem = f"Google's guest agent routes the alias range {local[0]} to the machine itself, so any `ip rule` cuts the pods off"
        problems.report("network", f"{problem}: {ADVICE}", TOPIC)
    else:
        problems.clear("network", TOPIC)
