"""What moorings runs on a server beside upstream's control plane: it stores the cluster file, leads swaps, and runs the backends' parts."""

import os
import socket
from functools import partial
from pathlib import Path

from moorings_core.base.polling import Attempts
from moorings_core.base.supervise import Run, run_all
from moorings_core.client.events import EventRecorder
from moorings_core.client.leader_election import LeaderElector
from moorings_core.client.resources import CONFIG_MAPS, CSI_DRIVERS, NAMESPACES, SECRETS, STORAGE_CLASSES
from moorings_core.config import cluster_map, load_text
from moorings_core.config.addons import on_nodes, run_addon
from moorings_core.kubernetes.api import bootstrap
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import name_of
from moorings_core.ports.server import ServerContext
from moorings_core.processes.standalone.controller import Refusal
from moorings_core.swaps.api.backend_swap_crd import PORTS
from moorings_core.swaps.cloud.server import ServerClouds
from moorings_core.swaps.controller import SwapController
from moorings_core.swaps.gateway.server import GatewaySwap
from moorings_core.swaps.network.dispatch import AnyNetworkSteps
from moorings_core.swaps.services.steps import ServicesSteps
from moorings_core.swaps.steps import Steps
from moorings_core.swaps.storage.server import ServerStorage
from moorings_core.swaps.storage.snapshot_classes import SnapshotClasses

from . import relay

STORED = (SECRETS, CONFIG_MAPS, STORAGE_CLASSES, CSI_DRIVERS)
DEFINITIONS = ("backendswaps.moorings.dev", "snapshot.storage.k8s.io")
"""The ends of the names of the CRDs whose controllers run under upstream's Kubernetes"""
POLL_SECONDS = 0.1
FOREVER = float("inf")


async def run(client: Client, text: str, directory: Path, sockets: Path) -> None:
    """Serve until cancelled. text: the lab's cluster file."""
    config = load_text(text)
    components = {"relay": partial(relay.serve_on_server, client, sockets, [*config.network.pod_cidrs, *config.services.cidrs])}
    await _wait_for_api(client)
    if config.lab.kubernetes.backends:
        await run_all({**components, "backends": partial(_run_backends, client, config, text, directory)})
    else:
        await run_all(dict(components))


async def _wait_for_api(client: Client) -> None:
    async for _ in Attempts(FOREVER, POLL_SECONDS):
        try:
            await client.get(NAMESPACES, cluster_map.NAMESPACE)
            return
        except (ApiError, OSError):
            continue


async def _run_backends(client: Client, config: ClusterConfig, text: str, directory: Path) -> None:
    await _create_first_objects(client, config, text)
    context = ServerContext(client, config)
    events = EventRecorder(client, "moorings-controller")
    elect = partial(_elected, client, config)
    components: dict[str, Run] = {
        "events": events.run,
        "swaps": elect("moorings-swap-controller", SwapController(client, _steps(), events).run),
        "cloud": ServerClouds(context, elect).run,
        "storage": ServerStorage(context, directory / "csi", elect).run,
        "snapshot classes": SnapshotClasses(client).run,
        "gateway": GatewaySwap(client, client, _no_grant, partial(elect, "moorings-addon-gateway")).run,
    }
    for addon in on_nodes(config):
        components[addon.component] = partial(run_addon, addon, context, partial(elect, f"moorings-addon-{addon.name}"))
    await run_all(components)


async def _create_first_objects(client: Client, config: ClusterConfig, text: str) -> None:
    """The cluster file comes last: agents wait for it, and once it is there, what the user deletes stays deleted."""
    if (await client.list(CONFIG_MAPS, cluster_map.NAMESPACE, fields=f"metadata.name={cluster_map.NAME}")).items:
        return
    everything = bootstrap.objects(config, text, "", config.server.port)
    wanted = [(resource, obj) for resource, obj in everything if resource in STORED or name_of(obj).endswith(DEFINITIONS)]
    await bootstrap.create_missing(client, sorted(wanted, key=lambda pair: (pair[0], name_of(pair[1])) == (CONFIG_MAPS, cluster_map.NAME)))


def _steps() -> dict[str, Steps]:
    reason = "a swap of {} needs moorings' own core, and this lab runs upstream's Kubernetes: choose that backend in the file of a new lab"
    refusals: dict[str, Steps] = {port: Refusal(reason.format(port)) for port in PORTS}
    return refusals | {"network": AnyNetworkSteps(), "services": ServicesSteps()}


def _elected(client: Client, config: ClusterConfig, lease: str, work: Run) -> Run:
    if len(config.lab.servers) == 1:
        return work
    seconds = config.timing.election
    identity = f"{socket.gethostname()}_{os.getpid()}"
    return partial(LeaderElector(client, lease, identity, duration=seconds, renew=seconds * 2 / 3, retry=seconds * 2 / 15).run, work)


async def _no_grant() -> None:
    """The gateway uses the controller's own rights."""
