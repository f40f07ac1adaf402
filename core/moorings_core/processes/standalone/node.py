"""Runs one port's backends on a node without an agent: as the stored cluster file says, until the chart is uninstalled."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from prometheus_client import CollectorRegistry

from moorings_core.base import problems
from moorings_core.base.entry_points import entry_points
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.supervise import ChangingComponents
from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NODES
from moorings_core.config import ConfigError
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import insert_passwords
from moorings_core.network.bird.session_watch import watch_sessions
from moorings_core.ports.cleanup import CleanupContext
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError, MooringsError, reason_of
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, annotations_of
from moorings_core.ports.runtime import CniDirectories
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.directives import MAX_ERROR, standalone_annotation

from .connection import connect, internal_addresses
from .status import Status

log = get_logger(__name__)
UNINSTALLING = "moorings.dev/uninstalling"
"""Annotation of the cluster's ConfigMap. A node answers by removing its `standalone_annotation`, or by writing its error there"""
RUNNING = "true"
CLEANUPS = "moorings.cleanup"
RETRY_SECONDS = 1.0


class NodePort(ABC):
    """The backends of one port."""

    name: str

    @abstractmethod
    async def run(self, context: NodeContext) -> None:
        """Serve and follow swaps until cancelled."""

    @abstractmethod
    def obstacle(self) -> str:
        """Return why the node is not served yet, or ""."""

    @abstractmethod
    def clean_up(self, context: NodeContext) -> None:
        """Remove everything from the node. Blocks. Raises MooringsError, OSError."""

    def fixed_settings(self, config: ClusterConfig) -> object:
        """Return the settings that no swap changes: `run` starts again when they do."""
        network = replace(config.network, backend="", parameters={}, mtu=0, swap_to=())
        return network, replace(config.services, backend="", parameters={})


@dataclass(frozen=True, slots=True)
class Host:
    """The fields of a NodeContext that the command line gives."""

    name: str
    root: Path
    run: Path
    cgroup: str = ""
    cni: CniDirectories | None = None
    kubelet: Path | None = None


class StandaloneNode:
    """Follows the own Node and the cluster's ConfigMap."""

    def __init__(self, client: Client, host: Host, port: NodePort) -> None:
        self._client = client
        self._host = host
        self._port = port
        self._nodes = Informer(client, NODES, fields=f"metadata.name={host.name}")
        self._files = cluster_file_informer(client)
        self._work = ChangingComponents(port.name)
        self._obstacle = "starting"
        self._is_uninstalled = False

    def obstacle(self) -> str:
        """Return why the node is not served yet, or ""."""
        return self._obstacle or self._port.obstacle()

    async def run(self) -> None:
        """Serve until cancelled; what is in the kernel keeps working after that."""
        changed = asyncio.Event()
        self._nodes.on_change(lambda old, new: changed.set() if self._facts(old) != self._facts(new) else None)
        self._files.on_change(lambda old, new: changed.set())
        warn = RepeatFilter(log.warning)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._nodes.run())
            tasks.create_task(self._files.run())
            tasks.create_task(watch_sessions(self._host.run / "bgp"))
            try:
                while True:
                    changed.clear()
                    try:
                        await self._reconcile()
                    except (ApiError, ConfigError, OSError) as error:
                        warn("following the cluster file failed, retrying", error=reason_of(error))
                        problems.report(self._port.name, reason_of(error), "cluster file")
                        await asyncio.sleep(RETRY_SECONDS)
                    else:
                        problems.clear(self._port.name, "cluster file")
                        await changed.wait()
            finally:
                await self._work.keep({})

    def _facts(self, node: Object | None) -> object:
        return node and (internal_addresses(node), self._announced(node))

    def _announced(self, node: Object | None) -> str | None:
        return ((node or {}).get("metadata", {}).get("annotations") or {}).get(standalone_annotation(self._port.name))

    async def _reconcile(self) -> None:
        addresses = internal_addresses(self._nodes.get(self._host.name))
        config_map = self._files.get(NAME, NAMESPACE) or {}
        text = (config_map.get("data") or {}).get(FILE)
        if not addresses or not text:
            awaited = (
                f"the cluster file in the ConfigMap {NAMESPACE}/{NAME}" if addresses else f"an InternalIP of the Node {self._host.name}"
            )
            self._obstacle = f"waiting for {awaited}"
            log.info("waiting", subject=awaited)
            return
        config = config_of(insert_passwords(text, await read_passwords(self._client)))
        host = self._host
        context = NodeContext(host.name, addresses, self._client, config, host.root, host.run, host.cgroup, host.cni, host.kubelet)
        if UNINSTALLING in annotations_of(config_map):
            await self._uninstall(context)
            return
        self._is_uninstalled = False
        for directory in (host.root, host.run):
            directory.mkdir(parents=True, exist_ok=True)
        await self._work.keep({(addresses, repr(self._port.fixed_settings(config))): partial(self._port.run, context)})
        await self._announce(RUNNING)
        self._obstacle = ""

    async def _uninstall(self, context: NodeContext) -> None:
        self._obstacle = "uninstalling"
        await self._work.keep({})
        if not self._is_uninstalled:
            try:
                await asyncio.to_thread(self._port.clean_up, context)
            except (MooringsError, OSError) as error:
                await self._announce(reason_of(error)[:MAX_ERROR])
                raise OSError(f"uninstalling: {reason_of(error)}") from error
            self._is_uninstalled = True
            log.info("removed from this node", port=self._port.name)
        await self._announce(None)

    async def _announce(self, value: str | None) -> None:
        if self._announced(self._nodes.get(self._host.name)) != value:
            annotations = {standalone_annotation(self._port.name): value}
            await self._client.patch(NODES, self._host.name, "", {"metadata": {"annotations": annotations}})


def apply_removals(name: str, context: NodeContext) -> None:
    """Run one entry point of `ports.cleanup`, if there is one of that name. Blocks. Raises MooringsError, OSError."""
    places = CleanupContext(context.root, context.run, context.cgroup, context.cni or CniDirectories(context.root, context.root))
    if entry := entry_points(CLEANUPS).get(name):
        for removal in entry.load()(places):
            removal.apply()
            log.info("cleaning up", step=removal.description)


async def serve_node(kubeconfig: Path | None, host: Host, port: NodePort, address: str, registry: CollectorRegistry | None = None) -> None:
    """Serve a port until cancelled, with probes and metrics at an address. Raises MooringsError."""
    client = connect(kubeconfig, f"moorings-{port.name}")
    node = StandaloneNode(client, host, port)
    async with client, Status(node.obstacle, registry).serving(address):
        await node.run()
