"""Published ports of a lab, in the syntax of docker and k3d: [ADDRESS:]HOST:NODE[/udp][@NODE-NAME].

Source: docker run --publish; k3d's --port with its node filters.
"""

import ipaddress
import re

from moorings_core.ports.cluster import PublishedPort

WRITTEN = re.compile(r"(?:(?P<ip>\[[^\]]+\]|[0-9.]+):)?(?P<host>\d+):(?P<port>\d+)(?:/(?P<protocol>\w+))?(?:@(?P<node>[a-z0-9-]+))?")
LOOPBACK = "127.0.0.1"
EXPECTED = "expected HOST:NODE such as 8080:30080, 127.0.0.1:5353:30053/udp or 8443:443@node-1"


def parse(text: str) -> PublishedPort:
    """Parse a published port. Raises ValueError that says what was expected."""
    found = WRITTEN.fullmatch(text)
    if found is None:
        raise ValueError(f"{EXPECTED}, got {text!r}")
    host, port, protocol = int(found["host"]), int(found["port"]), (found["protocol"] or "tcp").lower()
    if not (0 < host < 65536 and 0 < port < 65536):
        raise ValueError(f"expected ports from 1 to 65535, got {text!r}")
    if protocol not in ("tcp", "udp"):
        raise ValueError(f"expected tcp or udp, got {protocol!r}")
    address = str(ipaddress.ip_address((found["ip"] or LOOPBACK).strip("[]")))
    return PublishedPort(host, port, protocol, address, found["node"] or "")


def written(port: PublishedPort) -> str:
    """Return the text that `parse` reads."""
    address = f"[{port.host_ip}]" if ":" in port.host_ip else port.host_ip
    return f"{address}:{port.host_port}:{port.node_port}/{port.protocol}{f'@{port.node}' if port.node else ''}"
