"""Starts a lab's `keeper`."""

import os
import subprocess
import sys

from moorings_core.clusters.restarts import code_stamp
from moorings_labs import layout as layouts
from moorings_labs.layout import FAULT_KEEPER, Layout
from moorings_labs.lifecycle.locks import faults_locked
from moorings_labs.node import node_processes

from .processes import wait_until

GATE = 'read -r word && exec "$@"'
"""The keeper runs only once its PID is on record, so that `down` knows every keeper"""


def ensure(layout: Layout) -> None:
    """Start the keeper unless it runs. Call it with the faults' lock.

    It has no cgroup: the links' relay, which it may start, would have no real-time budget there.
    """
    if node_processes.pid_of(layout, FAULT_KEEPER):
        return
    logs = layout.node_root(FAULT_KEEPER) / "logs"
    logs.mkdir(parents=True, exist_ok=True)
    command = ["sh", "-c", GATE, "sh", sys.executable, "-P", "-m", f"{__package__}.keeper", str(layout.root.absolute()), layout.name]
    environment = {**os.environ, layouts.ROOT: str(layouts.root().absolute())}
    reader, writer = os.pipe()
    with open(reader, "rb") as gate, open(writer, "wb", buffering=0) as opener, (logs / "faults.log").open("ab") as log:
        with code_stamp.mark_for_child() as mark:
            keeper = subprocess.Popen(
                command, stdin=gate, stdout=log, stderr=log, start_new_session=True, cwd="/", env=environment, pass_fds=[mark]
            )
        keeper.returncode = 0  # it outlives this process, so Popen is not to warn that it still runs
        node_processes.write_pid(layout, FAULT_KEEPER, keeper.pid)
        opener.write(b"go\n")


def announce_ready(layout: Layout) -> None:
    """Record that this process, the keeper, has loaded its code."""
    (layout.node_root(FAULT_KEEPER) / "ready").write_text(node_processes.identity(os.getpid()))


def wait_until_ready(layout: Layout) -> None:
    """Wait until the keeper can switch a fault on time. Raises LabTimeout."""
    file = layout.node_root(FAULT_KEEPER) / "ready"
    wait_until(lambda: file.exists() and node_processes.pid_with(file.read_text()), f"the faults' keeper in {file.parent} has not started")


async def restart_outdated(layout: Layout) -> None:
    """Replace a keeper that runs other code; the faults stay. Raises LabTimeout."""
    if code_stamp.is_outdated(node_processes.pid_of(layout, FAULT_KEEPER)):
        with faults_locked(layout.name):
            await node_processes.kill_alone(layout, FAULT_KEEPER)
            ensure(layout)
