"""Host ports that pods request, and whether they conflict. Pure.

Source: kube-scheduler's NodePorts plugin; the API has given each port of a pod in the host's network its host port.
"""

from collections.abc import Iterable

from moorings_core.ports.objects import Object

from .sidecars import sidecars

HostPort = tuple[str, str, int]
"""(host IP or "0.0.0.0", protocol, port)"""


def host_ports(spec: Object) -> frozenset[HostPort]:
    """Return the host ports that a pod uses while it runs."""
    return frozenset(
        (port.get("hostIP") or "0.0.0.0", port.get("protocol", "TCP"), port["hostPort"])
        for container in [*spec.get("containers", ()), *sidecars(spec)]
        for port in container.get("ports", ())
        if port.get("hostPort")
    )


def collides(wanted: Iterable[HostPort], taken: Iterable[HostPort]) -> bool:
    """Whether any two of the ports conflict."""
    return any(_conflicts(mine, other) for other in taken for mine in wanted)


def _conflicts(wanted: HostPort, taken: HostPort) -> bool:
    """Whether two conflict: same protocol and port, and the same address or either of them any address."""
    same_address = wanted[0] == taken[0] or "0.0.0.0" in (wanted[0], taken[0])
    return same_address and wanted[1:] == taken[1:]
