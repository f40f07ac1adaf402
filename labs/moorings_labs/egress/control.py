"""Opens and closes a lab. Every step is idempotent, so the next `up` finishes one that was interrupted."""

import asyncio
import os
import sys
from collections.abc import Iterator
from dataclasses import replace
from urllib.parse import urlsplit

from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.lab import Lab, LabError, LabTimeout
from moorings_labs.layout import DAEMON, Layout
from moorings_labs.networking import egress_layout
from moorings_labs.networking.network import NetworkError
from moorings_labs.node import node_files, node_processes

from . import http_proxy, loopback, mode, node_settings, registry_hosts, settings, uplink
from .settings import Settings

DOWN = "down"
POLL_SECONDS = 0.02


def plan(config: ClusterConfig, variables: dict[str, str], *, open_by_default: bool) -> Settings:
    """Return the settings for a cluster file on this machine. Raises BadEgress.

    A file that does not ask for a way out also works on a machine that can't give one.
    """
    closed = Settings(variables=variables)
    if not mode.is_open(config, by_default=open_by_default):
        return closed
    if obstacle := mode.obstacle():
        if config.lab.egress:
            raise mode.BadEgress(f"lab.egress is open, but {obstacle}")
        say(f"warning: the lab is closed and can't pull images, because {obstacle}; then repeat `moorings up` for this lab")
        return closed
    if proxies := http_proxy.describe(variables):
        say(f"nodes use the proxy {proxies}")
    for warning in _warnings(config, variables):
        say(f"warning: {warning}")
    return Settings(True, list(config.lab.host_ports), variables)


def _warnings(config: ClusterConfig, variables: dict[str, str]) -> Iterator[str]:
    for name in variables.keys() & http_proxy.TRUST:
        if not any(map(os.path.exists, variables[name].split(os.pathsep))):
            yield f"{name}={variables[name]} does not exist, so nodes may not trust your proxy or registry"
    for url in (url for mirrors in config.kubelet.registry_mirrors.values() for url in mirrors):
        if loopback.is_loopback(urlsplit(url).hostname or ""):
            yield f"kubelet.registryMirrors: {url} means the node itself; this machine is {egress_layout.HOST_NAME} (see lab.hostPorts)"


async def apply(lab: Lab, wanted: Settings, timeout: float, *, optional: bool = False) -> None:
    """Bring a lab whose switch exists to some settings. optional: close it where it can't be opened. Raises LabError, NetworkError."""
    layout = lab.layout
    if wanted.is_open and lab.platform:
        raise mode.BadEgress(f"lab.egress: a lab like {lab.platform.like} stays closed, so that nothing in it can reach a real cloud")
    settings.save(layout, wanted)
    node_settings.write(lab, wanted)
    registry_hosts.write(layout, wanted)
    if not _serves(layout, wanted):
        await node_processes.kill(layout, DAEMON)
        egress_layout.served(layout).unlink(missing_ok=True)
    if not wanted.is_open:
        await asyncio.to_thread(uplink.remove, layout)
        return
    (egress_layout.directory(layout) / "logs").mkdir(exist_ok=True)
    lab.state.save(layout)  # in the format of a lab with a daemon
    try:
        await asyncio.to_thread(uplink.make, layout, node_settings.cluster_ranges(lab), wanted.relays())
        await _start_daemon(layout, wanted, timeout)
    except (LabError, NetworkError) as error:
        if not optional:
            raise
        say(f"warning: the lab is closed and can't pull images: {error}")
        await apply(lab, replace(wanted, is_open=False), timeout)
    else:
        await node_settings.restart_runtimes(lab, timeout)


async def resume(lab: Lab, timeout: float) -> None:
    """Apply the recorded settings, for the start of a single node. Raises as `apply`, and BadEgress."""
    recorded = settings.load(lab.layout)
    await apply(lab, replace(recorded, is_open=False) if mode.is_forced_closed() else recorded, timeout)


def condition(layout: Layout) -> str:
    """Return "open", "closed", or "down" for an open lab whose daemon does not serve."""
    recorded = settings.load(layout)
    if recorded.is_open:
        return mode.OPEN if _serves(layout, recorded) else DOWN
    return mode.OPEN if node_processes.pid_of(layout, DAEMON) else mode.CLOSED


def _serves(layout: Layout, wanted: Settings) -> bool:
    try:
        return bool(node_processes.pid_of(layout, DAEMON)) and egress_layout.served(layout).read_text() == wanted.text()
    except FileNotFoundError:
        return False


async def _start_daemon(layout: Layout, wanted: Settings, timeout: float) -> None:
    if not node_processes.pid_of(layout, DAEMON):
        command = [sys.executable, "-P", "-m", f"{__package__}.daemon", layout.name]
        node_processes.start_beside_nodes(layout, DAEMON, command, uses_machine_network=True)
    async for _ in Attempts(timeout, POLL_SECONDS):
        if _serves(layout, wanted):
            return
        if not node_processes.pid_of(layout, DAEMON):
            raise LabError(_failure(layout, "does not start"))
    raise LabTimeout(_failure(layout, f"has not started after {timeout:g}s"))


def _failure(layout: Layout, problem: str) -> str:
    last = node_files.last_lines(layout, DAEMON, "egress")
    return f"the lab's egress {problem}; its last lines:\n{last}\nA lab with `lab.egress: closed` works without it"
