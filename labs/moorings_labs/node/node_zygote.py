"""The zygote of a lab: imports the agent once, forks the nodes, and ends. Their agents skip the imports and share their memory.

A node gets the processes that `node_namespaces.start` gives it by nsenter and unshare. An agent that restarts is executed as usual.
"""

import fcntl
import gc
import json
import os
import signal
import socket
import sys
from importlib import import_module
from pathlib import Path
from typing import Any, NoReturn

from moorings_core import cli
from moorings_core.clusters.restarts import code_stamp
from moorings_core.kernel import namespaces, parent_death_signal, process_title
from moorings_labs.layout import Layout

from . import clean_start, node_init
from .node_namespaces import INIT, Launch
from .node_processes import write_pid

PRELOADED = (
    "moorings_core.cli.agent",
    "moorings_core.client.http2_pool",
    "moorings_core.kubernetes.cri.remote_runtime",
    "moorings_cni.bgp",
    "moorings_cni.component",
    "moorings_cni.transports.vxlan",
    "moorings_csi.backends",
    "moorings_csi.driver",
    "moorings_csi.image_pool",
    "moorings_proxy.dns.component",
    "moorings_proxy.nftables",
)
"""The agent and its default backends. Their import must start no thread and open nothing, as all nodes would inherit it"""


class ForkedAgent(node_init.Child):
    """An agent whose first start is a fork of PID 1."""

    def __init__(self, spec: dict[str, Any]) -> None:
        super().__init__(spec)
        self._spec = spec

    def spawn(self, descriptors: list[int]) -> int:
        """Start the agent, and return its id."""
        if self.started:
            return super().spawn(descriptors)
        return os.fork() or _be_agent(self._spec, descriptors, self.variables())


def _be_agent(spec: dict[str, Any], descriptors: list[int], variables: dict[str, str]) -> NoReturn:
    copies = [fcntl.fcntl(descriptor, fcntl.F_DUPFD, node_init.FIRST_HELD) for descriptor in descriptors]
    for number, descriptor in enumerate(copies, 1):
        os.dup2(descriptor, number)
    os.closerange(len(copies) + 1, max(copies) + 1)
    os.environ.clear()
    os.environ.update(variables, LISTEN_PID=str(os.getpid()))
    os.setpriority(os.PRIO_PROCESS, 0, spec.get("nice", 0))  # its first threads may start before PID 1 runs again
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    arguments = spec["command"]
    process_title.set_arguments(arguments)
    sys.orig_argv = arguments
    sys.argv = arguments[arguments.index(cli.__name__) :]
    try:
        cli.main()
    except OSError as error:  # the loop of PID 1 would catch it, and go on in this process
        raise RuntimeError("the agent failed") from error
    sys.exit()


def _be_waiting_agent(spec: dict[str, Any], channel: socket.socket) -> NoReturn:
    with channel, channel.makefile("rb") as stream:
        _, descriptors, _, _ = socket.recv_fds(channel, 1, node_init.FIRST_HELD)
        variables = json.load(stream)
    os.chdir("/proc/1/cwd")  # the inherited one is outside of the node's root
    _be_agent(spec, descriptors, variables)


def preload() -> None:
    """Import the agent. The garbage collector must not visit these objects later: it would write to every shared page."""
    gc.disable()
    code_stamp.loaded()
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
    namespaces.unshare(namespaces.CLONE_NEWPID | namespaces.CLONE_NEWUTS | namespaces.CLONE_NEWIPC)
    config = json.loads(Path(launch.config).read_bytes())
    first = os.fork() or _be_init(launch, config)
    if not config["crowded"]:  # see `_be_init`
        os.execv(sys.executable, [sys.executable, "-I", "-S", "-c", "import posix; posix.wait()", launch.config])
    os.waitpid(first, 0)
    os._exit(0)


def _be_init(launch: Launch, config: dict[str, Any]) -> NoReturn:
    parent_death_signal.request()
    namespaces.unshare(namespaces.CLONE_NEWNS)
    if config["crowded"]:
        node_init.run(config, {"agent": ForkedAgent})
        os._exit(0)
    # An interpreter of its own costs 4 MB, but with the zygote's pages PID 1 would look as large to the OOM killer as the agent.
    command = [sys.executable, "-I", "-S", str(INIT), launch.config]
    ours, theirs = socket.socketpair()
    for spec in config["children"]:
        if spec["name"] == "agent":
            if not (pid := os.fork()):
                ours.close()
                _be_waiting_agent(spec, theirs)
            ours.set_inheritable(True)
            command += [str(pid), str(ours.fileno())]
    os.execv(sys.executable, command)


def main() -> None:
    """Start the nodes that `node_namespaces.fork_all` writes to standard input."""
    launches = [Launch(*fields) for fields in json.load(sys.stdin)]
    clean_start.reset_process()  # agents are forked before their PID 1 does it
    preload()
    for launch in launches:
        write_pid(Layout(launch.lab, launch.number), launch.node, os.fork() or _hold(launch))


if __name__ == "__main__":
    main()
