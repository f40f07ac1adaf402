"""Cuts CNI or CSI off: a plain file stands in for its unix socket, and connections are refused. Source: unix(7), ECONNREFUSED."""

import os
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_labs.lab import Lab
from moorings_labs.node import node_processes

from . import components
from .kind import Kind
from .processes import FaultError, wait_until
from .records import FaultRecord

CONNECTED = "03"
"""The state of a socket in /proc/net/unix. Source: proc_net(5); SS_CONNECTED in linux/net.h"""


class Cut(Kind):
    """`partition --component cni|csi`. The kernel does not count refused connections."""

    unit = "sockets"

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return the number of sockets."""
        cut(lab, fault.target, fault.options.component)
        return len(components.sockets(lab, fault.target, fault.options.component))

    def is_over(self, lab: Lab, fault: FaultRecord) -> bool:
        """Whether a restarted agent has made new sockets."""
        return all(path.is_socket() for node in fault.nodes for path in components.sockets(lab, node, fault.options.component))

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Put the sockets back with the last fault that cuts them."""
        if fault.nodes and all((other.kind, other.target, other.options) != (fault.kind, fault.target, fault.options) for other in others):
            heal(lab, fault.target, fault.options.component)


def cut(lab: Lab, node: str, component: str) -> None:
    """Return when the component's last client has gone: the kubelet looks every five seconds whether a CSI driver listens."""
    components.require(lab, node, component)
    paths = components.sockets(lab, node, component)
    if not paths:
        raise FaultError(f"--component {component}: it has no socket on {node}")
    for path in filter(Path.is_socket, paths):
        _aside(path).unlink(missing_ok=True)
        os.link(path, _aside(path))
        atomic_files.write(path, b"")
    wait_until(lambda: not any(_has_clients(lab, node, path) for path in paths), f"{component} of {node} still has clients")


def heal(lab: Lab, node: str, component: str) -> None:
    """Put the sockets of a component back, unless a restarted agent has made new ones."""
    for path in components.sockets(lab, node, component):
        if _aside(path).exists() and not path.is_socket():
            _aside(path).replace(path)
        _aside(path).unlink(missing_ok=True)


def _aside(path: Path) -> Path:
    return path.with_suffix(".fault")


def _has_clients(lab: Lab, node: str, path: Path) -> bool:
    """A node has the directory of its plugins under another name, so only the end of the path is compared."""
    table = Path(f"/proc/{node_processes.first_process(lab.layout, node)}/net/unix").read_text()
    return any(row[5] == CONNECTED and row[-1].endswith(f"/{path.parent.name}/{path.name}") for row in map(str.split, table.splitlines()))
