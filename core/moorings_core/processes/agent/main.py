"""The agent process: connects to the API server, reads the cluster's configuration, and runs the agent's components."""

from __future__ import annotations

import asyncio
import gc
import os
from asyncio import sslproto
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from moorings_core.base import release
from moorings_core.base.backoff import Backoff
from moorings_core.base.component_helpers import dns_standby
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.pki import file_set
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.pki.validity import validity
from moorings_core.base.supervise import Run, run_all, supervise, until
from moorings_core.base.tasks import in_background
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.events import EventRecorder
from moorings_core.client.http import HttpClient
from moorings_core.client.problem_reports import publish_problems, write_node_condition
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.client.server_failover import ServerFailover
from moorings_core.clusters.keys.certificate_rotation import BY_HAND, CertificateRotation, agent_context
from moorings_core.clusters.keys.node_ca_rotation import CaRotation
from moorings_core.clusters.recovery.last_known import keep_last_known
from moorings_core.clusters.restarts.node import AgentRestarts
from moorings_core.clusters.restarts.reexec import RestartDue
from moorings_core.config import cluster_map, load_text
from moorings_core.config.addons import on_nodes, run_addon
from moorings_core.config.backends import BrokenBackend, create
from moorings_core.config.parameters import declaration
from moorings_core.config.passwords import insert_passwords
from moorings_core.config.range_record import recorded_ranges
from moorings_core.config.resolv_conf import read_resolv_conf, upstream_resolv_conf
from moorings_core.kernel import malloc_trim
from moorings_core.kubernetes.csi_sidecars.driver_assignment import DriverAssignment
from moorings_core.kubernetes.csi_sidecars.sidecars import Sidecars
from moorings_core.kubernetes.kubelet import directories, sysctls
from moorings_core.kubernetes.kubelet.cgroup_drivers import driver
from moorings_core.kubernetes.kubelet.cgroups import NodeCgroup
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import PluginWatcher
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.kubelet.dns_config import ClusterDns
from moorings_core.kubernetes.kubelet.eviction.thresholds import Observation
from moorings_core.kubernetes.kubelet.image_manager import ImageManager
from moorings_core.kubernetes.kubelet.image_pull_secrets import PullSecrets
from moorings_core.kubernetes.kubelet.node_shutdown import NodeShutdown
from moorings_core.kubernetes.kubelet.node_status import NodeFacts, NodeStatus, machine
from moorings_core.kubernetes.kubelet.pod_devices import DRA_PLUGIN
from moorings_core.kubernetes.kubelet.pod_logs import log_paths
from moorings_core.kubernetes.kubelet.pod_state import PodSettings
from moorings_core.kubernetes.kubelet.pod_workers import PodWorkers
from moorings_core.kubernetes.kubelet.request_auth import RequestAuthorizer
from moorings_core.kubernetes.kubelet.server import AgentServer
from moorings_core.kubernetes.kubelet.stats_provider import StatsProvider
from moorings_core.kubernetes.kubelet.unsupported_features import has_apparmor
from moorings_core.kubernetes.kubelet.volumes.image_volumes import ImageVolumes
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager
from moorings_core.network.bird.session_watch import watch_sessions
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.ranges import ClusterRanges, RangeFeed
from moorings_core.ports.runtime import Features, Runtime, RuntimeContext, RuntimeFailure
from moorings_core.ports.sites import SITE
from moorings_core.swaps.cloud.node import NodeClouds
from moorings_core.swaps.dns.node import DnsSwap
from moorings_core.swaps.gateway.node import GatewaySwap
from moorings_core.swaps.network.handover_node import NodeNetwork
from moorings_core.swaps.ranges.node import NodeRanges
from moorings_core.swaps.services.node import ProxySwap
from moorings_core.swaps.storage.node import StorageDrivers
from moorings_core.volumes.mover.mover_pods import MoverPods
from moorings_core.volumes.mover.node import MoverNode
from moorings_core.volumes.mover.pausing import PausedPods

from . import safeguards
from .housekeeping import housekeeping
from .nat_traversal import NatTraversal
from .network_readiness import NetworkReadiness

if TYPE_CHECKING:
    from moorings_core.kubernetes.kubelet.cadvisor_metrics import CadvisorMetrics

log = get_logger(__name__)
TLS_BUFFER = 16 * 1024
"""Bytes of a TLS connection's read buffer: asyncio's own is 256 KiB, and without HTTP/2 an agent has some twenty connections."""
# Until free memory is first given back, and, twice as long each time, most between two times
RELEASE_FIRST = 0.5
RELEASE_SECONDS = 10.0

GC_THRESHOLD = 700
"""Python's own"""
WAIT_SECONDS = 0.1
USER_AGENT = "kubelet/moorings"
"""What stands before the slash manages what agents write (managedFields): tools know the node's part by this name"""
PORT = 10250


@dataclass(frozen=True, slots=True)
class AgentOptions:
    """Command-line options of an agent; everything else is read from the cluster.

    root is the agent's own directory; kubelet is the same one at the place where pods and CSI drivers look for the kubelet's.
    """

    node_name: str
    credentials: NodeCredentials
    root: Path
    run: Path
    runtime_socket: Path
    addresses: tuple[str, ...]
    cpu: float = 0
    memory: int = 0
    cgroup: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    resolv_conf: Path = Path("/etc/resolv.conf")
    kubelet: Path | None = None
    taints: Sequence[Mapping[str, str]] = ()
    provider_id: str = ""

    @property
    def pods_root(self) -> Path:
        """The directory with pods, plugins and their registrations, under the name that drivers and containers know."""
        return self.kubelet or self.root


async def run_agent(options: AgentOptions) -> None:
    """Run the agent until cancelled."""
    sslproto.SSLProtocol.max_size = TLS_BUFFER
    options.run.mkdir(parents=True, exist_ok=True)
    directories.make(options.root, options.root / "pods", options.root / log_paths.LOGS)
    _show_logs(options.root)
    dns_standby.mark_agent(options.run)
    release.require_directory_format("pki", options.credentials.directory)
    file_set.finish(options.credentials.directory)
    _report_expiry(options)
    client = HttpClient.from_kubeconfig(options.credentials.kubeconfig, user_agent=USER_AGENT)
    client.use_http2()
    async with in_background(supervise("server failover", ServerFailover(client, options.root / "servers.json").run)):
        await _run_with(client, options)


async def _run_with(client: HttpClient, options: AgentOptions) -> None:
    async with safeguards.held(options.run):
        config, ranges = await _read_cluster(client)
        runtime_context = RuntimeContext(options.runtime_socket, (os.cpu_count() or 1) / config.lab.crowd, config.lab.is_crowded)
        runtime = create("runtime", config.runtime.backend, runtime_context, config.runtime.parameters)
        features = await _wait_for_runtime(runtime, config.kubelet.registry_mirrors)
    places = options.root, options.run, options.cgroup, features.cni, options.kubelet
    context = NodeContext(options.node_name, options.addresses, client, config, *places, RangeFeed(ranges))
    agent = Agent(options, config, client, runtime, features, context)
    await agent.run()


def _report_expiry(options: AgentOptions) -> None:
    """The API server closes the connection of an expired certificate without a word."""
    found, now = validity(options.credentials.certificate.read_bytes()), datetime.now(UTC)
    if now < found.begin:
        advice = "correct this host's clock; if the server's was ahead when the node joined, join again"
        log.error("the node's certificate is not valid yet", begins=found.begin.isoformat(), advice=advice)
    if found.end < now:
        by_hand = BY_HAND.format(node=options.node_name, directory=options.credentials.directory)
        log.error("the node's certificate has expired", problem=f"it {found.describe(now)}: {by_hand}, then start the agent again")


def _show_logs(root: Path) -> None:
    """Have logs of containers seen where collectors look; a node where that can't be done runs pods all the same."""
    try:
        log_paths.show(root)
    except OSError as error:
        log.warning("container logs are not seen in /var/log", error=str(error))


async def _read_cluster(client: Client) -> tuple[ClusterConfig, ClusterRanges | None]:
    waiting = RepeatFilter(log.info)
    while True:
        try:
            found = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
            text = insert_passwords(found["data"][cluster_map.FILE], await read_passwords(client))
            return load_text(text, "configmap kube-system/moorings"), recorded_ranges(found)
        except (ApiError, OSError, TimeoutError) as error:
            waiting("waiting for the API", error=str(error))
            await asyncio.sleep(WAIT_SECONDS)


class Agent:
    """The parts of one agent."""

    def __init__(
        self, options: AgentOptions, config: ClusterConfig, client: HttpClient, runtime: Runtime, features: Features, context: NodeContext
    ) -> None:
        self._options, self._config, self._client, self._runtime, self._context = options, config, client, runtime, context
        self._events = EventRecorder(client, "kubelet", options.node_name)
        self._plugins = PluginWatcher(client, options.node_name, options.pods_root / "plugins_registry", config.timing.polling)
        csi_drivers = CsiDriverLister(client)
        self._assignment = DriverAssignment(client, self._plugins, csi_drivers, options.node_name)
        self._csi = CsiMounter(client, self._plugins, csi_drivers, options.pods_root, options.node_name)
        limits = (options.cpu, options.memory)
        awaits_cloud = SITE not in options.labels and initializes_nodes(config.cloud.backend)
        self._facts = NodeFacts(
            options.node_name,
            options.addresses,
            options.labels,
            options.root,
            *limits,
            PORT,
            awaits_cloud,
            config.kubelet,
            options.taints,
            options.provider_id,
        )
        self._dns = DnsSwap(context, options.resolv_conf, has_standby=True)
        settings = PodSettings(
            options.node_name,
            options.addresses,
            options.pods_root,
            ClusterDns.of(config.services),
            lambda: read_resolv_conf(upstream_resolv_conf(self._dns.resolv_conf)),
            config.timing,
            self._facts.allocatable(),
            options.cgroup,
            features,
            has_apparmor(),
            sysctls.allowed(config.runtime.parameters.get("allowedUnsafeSysctls") or ()),
            config.kubelet,
            self._facts.capacity(),
        )
        images = ImageManager(runtime, config.timing, config.kubelet, client, options.root / "image-pulls")
        private_cni = features.cni if features.cni and features.cni[0].is_relative_to(options.root) else None
        volumes = VolumeManager(
            options.pods_root, self._csi, ImageVolumes(runtime, images, PullSecrets(client, self._events), self._events), private_cni
        )
        self._pods = PodWorkers(client, runtime, images, volumes, settings, self._events)
        self._network = NodeNetwork(context, runtime, self._pods.unwired)
        self._network_readiness = NetworkReadiness(self._network.is_serving)
        self._plugins.handlers[DRA_PLUGIN] = self._pods.devices.register
        node = MoverNode(options.node_name, options.addresses[0], options.credentials, client, self._pods, volumes, self._csi)
        self._movers = MoverPods(node)
        self._pauses = PausedPods(node)
        self._assignment.own_sidecars.listen(self._pods.pods)
        self._cgroups = cgroups = driver(options.cgroup, systemd=features.systemd_cgroups)
        self._status = NodeStatus(client, self._facts, runtime, config.timing, self._problem, self._events)
        self._settings = settings
        self._housekeeping = housekeeping(runtime, self._pods, self._status, cgroups, settings, self._events)
        self._shutdown = NodeShutdown(runtime, self._pods, self._status, config.kubelet)

    async def run(self) -> None:
        """Register the node and run everything until cancelled, or until the node has shut down. Raises RestartDue."""
        await self._register()
        name, cgroup = self._options.node_name, NodeCgroup(self._options.cgroup)
        usage = StatsProvider(self._runtime, cgroup, lambda: self._pods.pods.items.values(), name)
        server = AgentServer(self._pods, self._runtime, RequestAuthorizer(self._client, name), usage, self._cadvisor)
        rotation = CertificateRotation(name, self._options.credentials, self._client, server.http, self._events)
        await server.http.start(None, PORT, agent_context(self._options.credentials))
        keys = {"certificate rotation": rotation.run, "CA rotation": CaRotation(name, self._client, rotation).run}
        restarts = AgentRestarts(self._client, name, self._config, self._status.pressure, self._eviction_signals)
        nat = NatTraversal(self._client, name, self._options.addresses)
        serving = self._serve({**keys, "shutdown": self._shutdown.run, "restarts": restarts.run, "NAT traversal": nat.run})
        await until(self._shutdown.done, until(restarts.due, serving))
        if not self._shutdown.done.is_set():
            raise RestartDue

    async def _eviction_signals(self) -> dict[str, Observation]:
        from moorings_core.kubernetes.kubelet.eviction.signals import Signals

        return await Signals(self._runtime, self._settings, self._cgroups).observe()

    def _cadvisor(self) -> CadvisorMetrics:
        from moorings_core.kubernetes.kubelet.cadvisor_metrics import CadvisorMetrics

        return CadvisorMetrics(self._runtime, self._pods, self._cgroups, self._options.cgroup, self._facts)

    async def _serve(self, more: Mapping[str, Run]) -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(supervise("network", self._network.run, self._network_readiness.set_failure))
            tasks.create_task(run_all({**self._components(), **self._housekeeping, **more}))

    def _components(self) -> dict[str, Run]:
        sidecars = Sidecars(self._client, self._plugins, self._assignment, self._csi, self._options.node_name, self._events)
        found: dict[str, Run] = {
            "events": self._events.run,
            "node status": self._status.run,
            "problems": partial(publish_problems, partial(write_node_condition, self._client, self._options.node_name), self._events),
            "memory": _release_memory,
            "pods": self._pods.run,
            "plugins": self._plugins.run,
            "devices": self._pods.devices.run,
            "volumes": sidecars.run,
            "last known": partial(keep_last_known, self._client, self._options.root),
        }
        context = self._context
        found["proxy"] = ProxySwap(context).run
        found["ranges"] = NodeRanges(context, self._network.own_network, self._pods.rewire).run
        found["dns"] = self._dns.run
        found["storage"] = StorageDrivers(context, self._plugins).run
        found["volume moves"] = self._movers.run
        found["pod pauses"] = self._pauses.run
        found["cloud"] = NodeClouds(context).run
        found["bgp"] = partial(watch_sessions, context.run / "bgp")
        found["gateway"] = GatewaySwap(context).run
        return found | {addon.component: partial(run_addon, addon, context) for addon in on_nodes(self._config)}

    async def _register(self) -> None:
        waiting = RepeatFilter(log.warning)
        while True:
            try:
                self._network_readiness.resume(await self._status.register(), machine()["bootID"])
                return
            except (ApiError, OSError, TimeoutError) as error:
                waiting("node not registered yet", error=str(error))
                await asyncio.sleep(WAIT_SECONDS)

    def _problem(self) -> str:
        return self._shutdown.problem or self._network_readiness.problem()


def initializes_nodes(cloud: str) -> bool:
    """Whether nodes have to wait until a cloud has told them their machine and zone."""
    try:
        declared = declaration("cloud", cloud)
    except BrokenBackend as error:  # nor would its controller, which is in the same package, ever let pods onto the node
        log.warning("reading the cloud's declaration failed", cloud=cloud, error=str(error))
        return False
    return declared is not None and declared.initializes_nodes


async def _release_memory() -> None:
    """Give back what a busy moment, the start above all, has left behind: many nodes share a machine."""
    await asyncio.sleep(wait := RELEASE_FIRST)
    gc.collect()
    gc.set_threshold(GC_THRESHOLD)
    while True:
        await asyncio.to_thread(malloc_trim.release)
        await asyncio.sleep(wait := Backoff(RELEASE_FIRST, RELEASE_SECONDS).after(wait))


async def _wait_for_runtime(runtime: Runtime, mirrors: Mapping[str, Sequence[str]]) -> Features:
    waiting = RepeatFilter(log.info)
    while True:
        try:
            await runtime.version()
            await runtime.use_mirrors(mirrors)
            return await runtime.features()
        except RuntimeFailure as error:
            waiting("waiting for the container runtime", error=str(error))
            await asyncio.sleep(WAIT_SECONDS)
