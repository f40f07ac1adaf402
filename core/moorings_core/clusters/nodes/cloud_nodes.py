"""`moorings node add --cloud` and `node remove --cloud`: machines of the cluster's cloud as nodes. They run on the server.

Which cloud that is says the cluster; its backend makes the machines (`ports.cloud.MakesMachines`).
"""

import asyncio
import tempfile
from collections.abc import AsyncIterator, Collection, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from moorings_core.base.component_helpers.node_conditions import takes_pods
from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.polling import until_async
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Plan
from moorings_core.base.terminal.progress import say, step
from moorings_core.client import drain, kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS, NAMESPACES, NODES
from moorings_core.config import backends, cluster_map, load_text
from moorings_core.ports.cloud import MachineRequest, Machines, MakesMachines
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import name_of, uid_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.node_needs import placement_with_needs

from . import node_removal
from .node_names import check_node, next_name

POLL_SECONDS = 0.5


class CloudNodeError(MooringsError):
    """A node can't be added or removed; the text says why, and what to do."""


@dataclass(frozen=True, slots=True)
class Wanted:
    """What `add` is asked for; "" and 0 leave it to the cluster file. memory: bytes."""

    name: str = ""
    cpus: int = 0
    memory: int = 0
    zone: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _Cluster:
    client: HttpClient
    config: ClusterConfig
    machines: Machines
    pki: Path

    @property
    def url(self) -> str:
        """The API's, as nodes reach it."""
        return kubeconfig.load(self.pki / "admin.kubeconfig").server


async def add(data: Path, wanted: Wanted, timeout: float) -> str:
    """Make a machine, or take the one of that name, and return the node's name once it is Ready. Raises MooringsError."""
    async with _connected(data) as cluster:
        nodes = (await cluster.client.list(NODES, labels=REAL_NODES)).items
        name = check_node(wanted.name or next_name([name_of(node) for node in nodes]))
        if any(name_of(node) == name and takes_pods(node) for node in nodes):
            raise CloudNodeError(f"there is a node {name} already")
        credentials = await asyncio.to_thread(_credentials, cluster, name)
        server = urlsplit(cluster.url).hostname or ""
        request = MachineRequest(name, credentials, server, wanted.cpus, wanted.memory, wanted.zone, wanted.labels)
        with step(f"starting the machine of {name}"):
            machine = await asyncio.to_thread(cluster.machines.add, request)
        say(f"  {machine}")
        with step(f"{name} ready"):
            await _ready(cluster.client, name, timeout)
        return name


async def remove(
    data: Path,
    name: str,
    timeout: float,
    *,
    force: bool,
    dry_run: bool = False,
    review: Review | None = None,
    waivers: Collection[Waiver] = (),
) -> None:
    """Drain a node, delete it, and remove its machine. Raises MooringsError; the node stays where pods or data would be lost."""
    waivers = frozenset(Waiver) if force else waivers
    review = review or Review(dry_run, write=say)
    async with _connected(data) as cluster:
        node = await find(cluster.client, NODES, name)
        machine = await asyncio.to_thread(cluster.machines.find, name)
        if node is not None and (not machine or node["spec"].get("providerID", "") not in ("", machine)):
            raise CloudNodeError(
                f"{name} is not on a machine that `moorings node add --cloud` created or adopted: use kubectl drain, and delete it"
            )
        if not machine:
            say(f"this cluster has no node or machine {name}")
        placement = await placement_with_needs(cluster.client, [name]) if node else Placement((), (), ())
        disk = f"{machine} and the disk that `node add` created" if machine else ""
        removal = node_removal.removal_step(name, placement, [name], waivers, disk)
        if not review.accepts(Plan(f"the cluster in {data}", [removal])):
            return
        if node is not None:
            with step(f"moving the pods of {name}"):
                losses = await drain.drain(
                    cluster.client, name, timeout, running=takes_pods(node), force=False, report=say, waivers=waivers
                )
            for loss in losses:
                say(f"  {loss}")
        async with node_removal.confirmed_removal(cluster.client, [name], timeout):
            with step(f"removing the machine of {name}"):  # first: its agent would register the Node again
                await asyncio.to_thread(cluster.machines.remove, name)
            if await asyncio.to_thread(cluster.machines.find, name):
                raise CloudNodeError(f"the cloud still has the machine of {name}: run the command again")
            if node is not None:
                await node_removal.delete_node(cluster.client, name, timeout)


@asynccontextmanager
async def _connected(data: Path) -> AsyncIterator[_Cluster]:
    pki = data / "pki"
    if not (pki / "ca.key").exists():
        raise CloudNodeError(f"{pki}/ca.key does not exist: run this where `moorings server` has run, or give its --data")
    async with HttpClient.from_kubeconfig(pki / "admin.kubeconfig") as client:
        text = (await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE))["data"][cluster_map.FILE]
        config = load_text(text, "configmap kube-system/moorings")
        uid = uid_of(await client.get(NAMESPACES, "kube-system"))
        chosen = config.cloud
        backend = await asyncio.to_thread(backends.registered, "cloud", chosen.backend)
        if not isinstance(backend, MakesMachines):
            raise CloudNodeError(f"the cluster's cloud {chosen.backend!r} can't create machines; libvirt can")
        machines = await asyncio.to_thread(partial(backend.machines, chosen.parameters, cluster=uid))
        yield _Cluster(client, config, machines, pki)


def _credentials(cluster: _Cluster, name: str) -> dict[str, bytes]:
    """Issue the credentials of a node. Its address is not known yet: the API server knows an agent by its name."""
    with tempfile.TemporaryDirectory() as directory:
        found = NodeCredentials(Path(directory))
        found.issue(Authority.load_or_create(cluster.pki, cluster.config.name), cluster.config.name, cluster.url, name, ())
        return {file.name: file.read_bytes() for file in Path(directory).iterdir()}


async def _ready(client: HttpClient, name: str, timeout: float) -> None:
    async def is_ready() -> bool:
        node = await find(client, NODES, name)
        return node is not None and takes_pods(node)

    late = CloudNodeError(
        f"{name} is not Ready after {timeout:g}s. Its machine keeps running: check its console (`virsh console {name}`) and its "
        f"agent (`journalctl -u moorings-agent` there), or remove it (`moorings node remove --cloud {name}`)"
    )
    await until_async(is_ready, timeout, POLL_SECONDS, lambda: late)
