"""Opens sockets that a pod's or node's own processes could have opened.

A socket keeps the cgroup of its creator, and the eBPF proxy translates only sockets of the node's cgroup. So a child process joins
that cgroup and hands sockets back. Source: kernel/cgroup/cgroup.c, cgroup_sk_alloc; unix(7), SCM_RIGHTS.
"""

import json
import socket
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel import bpf
from moorings_core.kernel.namespaces import call_in
from moorings_labs.endpoints import Endpoint
from moorings_labs.host import cgroups
from moorings_labs.lab import Lab, LabError

from .probe import Probe

MAX_SOCKETS = 253
"""SCM_MAX_FD"""
CHILD_SECONDS = 30
CHILD = """
import json, socket, sys
kinds = json.loads(sys.argv[2])
with open(sys.argv[1], "w") as members:
    members.write("0")
sockets = [socket.socket(*kind) for kind in kinds]
socket.send_fds(socket.socket(fileno=0), [b"."], [sock.fileno() for sock in sockets])
"""


def open_for(held: ExitStack, lab: Lab, source: Endpoint, probes: Sequence[Probe]) -> list[socket.socket]:
    """Return a socket for each of at most MAX_SOCKETS probes. Raises LabError, OSError."""
    kinds = [probe.socket_kind for probe in probes]
    members = _cgroup_members(lab, source.node)
    if members is None:
        return call_in(source.netns, lambda: [held.enter_context(socket.socket(*kind)) for kind in kinds])
    command = [sys.executable, "-I", "-S", "-c", CHILD, str(members), json.dumps(kinds)]
    receiver, sender = socket.socketpair()
    with receiver, sender:
        try:
            call_in(source.netns, lambda: programs.run(command, stdin=sender, timeout=CHILD_SECONDS))
        except programs.ProgramError as error:
            reason = error.reason.splitlines()[-1]
            raise LabError(f"cannot open a socket in {source}: {reason}. See `moorings status {lab.state.name}`") from None
        return [held.enter_context(socket.socket(fileno=descriptor)) for descriptor in socket.recv_fds(receiver, 1, len(kinds))[1]]


def _cgroup_members(lab: Lab, node: str) -> Path | None:
    if cgroups.is_frozen(lab.layout.cgroup, node) or (root := bpf.cgroups()) is None:  # the child would freeze too
        return None
    members = root / lab.layout.cgroup / node / cgroups.SYSTEM / "cgroup.procs"
    return members if members.exists() else None
