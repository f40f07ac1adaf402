"""What moorings runs on a node beside upstream's kubelet: the pod network and the proxy as in the Helm chart, and the other backends."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from moorings_cni.from_cluster import NetworkPort
from moorings_cni.standalone import Options
from moorings_core.base import atomic_files
from moorings_core.base.component_helpers import dns_standby
from moorings_core.base.polling import poll_async
from moorings_core.base.supervise import Run, run_all
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import CONFIG_MAPS, NODES, SERVICE_ACCOUNTS
from moorings_core.config.addons import on_nodes, run_addon
from moorings_core.kubernetes.csi_sidecars.driver_assignment import DriverAssignment
from moorings_core.kubernetes.csi_sidecars.sidecars import Sidecars
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import PluginWatcher
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, Resource, uid_of
from moorings_core.processes.standalone.node import Host, NodePort, StandaloneNode
from moorings_core.swaps.cloud.node import NodeClouds
from moorings_core.swaps.dns.node import DnsSwap
from moorings_core.swaps.gateway.node import GatewaySwap
from moorings_core.swaps.storage.node import StorageDrivers
from moorings_proxy.standalone.from_cluster import ServicesPort
from moorings_proxy.standalone.metrics import Metrics

from . import relay

POLL_SECONDS = 0.1
FOREVER = float("inf")


@dataclass(frozen=True, slots=True)
class Settings:
    """labels: those of the cluster file. servers: their addresses."""

    host: Host
    address: str
    runtime_socket: Path
    resolv_conf: Path
    labels: Mapping[str, str]
    servers: Sequence[str]
    has_backends: bool


class OtherPorts(NodePort):
    """DNS, storage, the cloud, the gateway and addons, none of which is swapped under another kubelet."""

    name = "lab"

    def __init__(self, resolv_conf: Path) -> None:
        self._resolv_conf = resolv_conf

    async def run(self, context: NodeContext) -> None:
        """Serve until cancelled."""
        client = context.client
        plugins = PluginWatcher(client, context.name, context.sockets / "plugins_registry", beside_kubelet=True)
        events = EventRecorder(client, "moorings-agent", context.name)
        assignment = DriverAssignment(client, plugins, CsiDriverLister(client), context.name)
        components: dict[str, Run] = {
            "events": events.run,
            "dns": DnsSwap(context, self._resolv_conf, has_standby=True).run,
            "plugins": plugins.run,
            "storage": StorageDrivers(context, plugins).run,
            "volumes": Sidecars(client, plugins, assignment, None, context.name, events).run,
            "cloud": NodeClouds(context).run,
            "gateway": GatewaySwap(context).run,
        }
        await run_all(components | {addon.component: partial(run_addon, addon, context) for addon in on_nodes(context.config)})

    def obstacle(self) -> str:
        """Return none: `up` waits for storage by itself."""
        return ""

    def clean_up(self, context: NodeContext) -> None:
        """Do nothing: a lab's backends end with their node."""


async def run(client: Client, settings: Settings) -> None:
    """Serve until cancelled."""
    host = settings.host
    dns_standby.mark_agent(host.run)
    await _label(client, settings)
    nodes = {port.name: StandaloneNode(client, host, port) for port in (_ports(settings) if settings.has_backends else ())}
    components: dict[str, Run] = {name: node.run for name, node in nodes.items()}
    await run_all(components | {"relay": partial(_relay_once_ready, client, settings, [node.obstacle for node in nodes.values()])})


def _ports(settings: Settings) -> list[NodePort]:
    host = settings.host
    assert host.cni
    options = Options(bin_dir=host.cni[1], conf_dir=host.cni[0], root=host.root, run=host.run)
    return [NetworkPort(options, settings.runtime_socket), ServicesPort(Metrics()), OtherPorts(settings.resolv_conf)]


async def _label(client: Client, settings: Settings) -> None:
    """Label a new Node once. A kubelet may not give itself labels such as node-role.kubernetes.io/worker."""
    node = await _awaited(client, NODES, settings.host.name)
    receipt = settings.host.root / "labelled"
    if settings.labels and not (receipt.exists() and receipt.read_text() == uid_of(node)):
        await client.patch(NODES, settings.host.name, "", {"metadata": {"labels": dict(settings.labels)}})
        atomic_files.write(receipt, uid_of(node).encode())


async def _relay_once_ready(client: Client, settings: Settings, obstacles: Sequence[Callable[[], str]]) -> None:
    """The open port tells the lab that this node serves, and that the controller manager has made what a first pod needs."""
    await _awaited(client, SERVICE_ACCOUNTS, "default", "default")
    await _awaited(client, CONFIG_MAPS, "kube-root-ca.crt", "default")
    await poll_async(lambda: not any(obstacle() for obstacle in obstacles), FOREVER, POLL_SECONDS)
    await relay.serve_on_node(settings.address, settings.servers)


async def _awaited(client: Client, resource: Resource, name: str, namespace: str = "") -> Object:
    while True:
        try:
            return await client.get(resource, name, namespace)
        except (ApiError, OSError):
            await asyncio.sleep(POLL_SECONDS)
