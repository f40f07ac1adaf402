"""The zygote of a large lab: imports the agent once, forks the nodes, and ends. Their agents skip the imports and share their memory.

A node gets the processes that `node_namespaces.start` gives it by nsenter and unshare. An agent that restarts is executed as usual.
"""

from __future__ import annotations

import gc
import json
import os
import signal
import sys
from importlib import import_module
from pathlib import Path
from typing import Any, NoReturn

from moorings_core import cli
from moorings_core.kernel import namespaces, parent_death_signal, process_title
from moorings_labs.layout import Layout

from . import node_init
from .node_namespaces import INIT, Launch
from .node_processes import write_pid

PRELOADED = (
    "moorings_core.cli.agent",
    "moorings_core.client.http2_pool",
    "moorings_core.cri.remote_runtime",
    "moorings_cni.bgp",
    "moorings_cni.component",
    "moorings_cni.transports.vxlan",
    "moorings_csi.backends",
    "moorings_csi.driver",
    "moorings_csi.image_pool",
    "moorings_proxy.dns",
    "moorings_proxy.nftables",
)
"""The agent and its default backends. Their import must start no thread and open nothing, as all nodes would inherit it"""


class ForkedAgent(node_init.Child):
    """An agent whose first start is a fork of PID 1."""

    def __init__(self, spec: dict[str, Any]) -> None:
        super().__init__(spec)
        self._arguments: list[str] = spec["command"]

    def spawn(self, descriptors: list[int]) -> int:
        """Start the agent, and return its id."""
        if self.started:
            return super().spawn(descriptors)
        return os.fork() or self._run(descriptors)

    def _run(self, descriptors: list[int]) -> NoReturn:
        for number, descriptor in enumerate(descriptors, 1):
            os.dup2(descriptor, number)
        os.closerange(len(descriptors) + 1, max(descriptors) + 1)
        os.environ.clear()
        os.environ.update(self.variables(), LISTEN_PID=str(os.getpid()))
        os.setpriority(os.PRIO_PROCESS, 0, self.nice)  # its first threads may start before PID 1 runs again
        signal.pthread_sigmask(signal.SIG_SETMASK, ())
        process_title.set_arguments(self._arguments)
        sys.orig_argv = self._arguments
        sys.argv = self._arguments[self._arguments.index(cli.__name__) :]
        cli.main()
        sys.exit()


def preload() -> None:
    """Import the agent. The garbage collector must not visit these objects later: it would write to every shared page."""
    gc.disable()
    for name in PRELOADED:
        import_module(name)
    gc.freeze()
    gc.enable()


def _hold(launch: Launch) -> NoReturn:
    """Be the parent of a node's PID 1."""
    os.setsid()
    with open(os.devnull) as nothing, open(launch.log, "ab") as log:
        for number, file in enumerate((nothing, log, log)):
            os.dup2(file.fileno(), number)
    for group in launch.groups:
        Path(group, "cgroup.procs").write_text("0")
    process_title.set_arguments([sys.executable, str(INIT), launch.config])
    namespaces.enter(launch.netns)
    namespaces.unshare(namespaces.CLONE_NEWNS | namespaces.CLONE_NEWPID | namespaces.CLONE_NEWUTS | namespaces.CLONE_NEWIPC)
    os.waitpid(os.fork() or _be_init(launch), 0)
    os._exit(0)


def _be_init(launch: Launch) -> NoReturn:
    parent_death_signal.request()
    node_init.run(json.loads(Path(launch.config).read_bytes()), {"agent": ForkedAgent})
    os._exit(0)


def main() -> None:
    """Start the nodes that `node_namespaces.fork_all` writes to standard input."""
    launches = [Launch(*fields) for fields in json.load(sys.stdin)]
    preload()
    for launch in launches:
        write_pid(Layout(launch.lab, launch.number), launch.node, os.fork() or _hold(launch))


if __name__ == "__main__":
    main()
