"""Standalone CNI server, `moorings cni serve`: networking for the pods of one machine, with addresses from the given ranges.

With a kubeconfig it is the pod network of a node of any Kubernetes cluster: ranges from Node.spec.podCIDRs, or claimed block by block,
the transport to other nodes, and NetworkPolicy.
"""

import asyncio
from dataclasses import dataclass, replace
from functools import partial
from ipaddress import ip_network
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.supervise import supervise
from moorings_core.base.tasks import in_background
from moorings_core.client.http import HttpClient
from moorings_core.kernel import nftables, rtnetlink
from moorings_core.kernel.rtnetlink import Monitor, RtnetlinkError
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.network import NetworkError
from moorings_core.ports.node import NodeContext
from moorings_core.processes.standalone.connection import wait_for_addresses
from moorings_core.processes.standalone.network_condition import keep_available

from . import install, uplink
from .component import CALM, boot_id, listen_to_rules
from .flows import aggregated_api
from .ipam import Ipam
from .journal import Journal
from .masquerade import Masquerade
from .nat_rules import zones_of
from .pod_network import PodNetwork
from .server import Server

log = get_logger(__name__)
PERIOD = 2.0


@dataclass(frozen=True, slots=True)
class Options:
    """Options of `moorings cni serve`. inside: ranges besides cidrs that pods reach without masquerade; mtu 0: detect it.

    cloud_metadata: in a cluster, pods reach the cloud's metadata service.
    block_size: in a cluster, nodes claim blocks of this prefix length out of cidrs; 0: Node.spec.podCIDRs say what is a node's.
    """

    bin_dir: Path
    conf_dir: Path
    root: Path
    run: Path
    cidrs: tuple[str, ...] = ()
    inside: tuple[str, ...] = ()
    mtu: int = 0
    sticky: bool = False
    block_size: int = 0
    cloud_metadata: bool = False
    flow_certificates: Path | None = None


async def serve(options: Options) -> None:
    """Serve until cancelled; pods stay connected after that. Raises OSError."""
    journal = Journal(options.root / "attachments.journal")
    ipam = await asyncio.to_thread(lambda: Ipam(journal, boot_id(), sticky=options.sticky))
    ipam.use(options.cidrs)
    masquerade, monitor, rules = Masquerade(), Monitor(), nftables.Monitor(elements=False)
    network = PodNetwork(ipam, masquerade)
    socket, spool = options.run / "cni.sock", options.root / "spool"
    server = Server(network, socket, spool)
    changed = asyncio.Event()
    try:
        await network.recover()
        await _keep(options, network, masquerade)
        install.executables(options.bin_dir, socket, spool)
        await server.start()
        install.configuration(options.conf_dir)
        log.info("pod network is ready", ranges=",".join(options.cidrs), mtu=network.mtu)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(network.neighbours.run())
            tasks.create_task(_listen(monitor, changed))
            tasks.create_task(listen_to_rules(rules, changed))
            while True:
                await is_set_within(changed, PERIOD)
                changed.clear()
                try:
                    await _keep(options, network, masquerade)
                    await network.sweep()
                    await server.repair()
                except (NetworkError, RtnetlinkError, OSError) as error:
                    log.warning("repairing the pod network failed", error=error)
    finally:
        await server.close()
        monitor.close()
        rules.close()
        masquerade.close()


async def _listen(monitor: Monitor, changed: asyncio.Event) -> None:
    while True:
        await monitor.changed()
        await asyncio.sleep(CALM)
        changed.set()


async def _keep(options: Options, network: PodNetwork, masquerade: Masquerade) -> None:
    zones = zones_of(options.cidrs, options.inside, await asyncio.to_thread(_own_addresses))
    await asyncio.to_thread(uplink.enable_forwarding, {ip_network(cidr).version for cidr in options.cidrs})
    await asyncio.to_thread(masquerade.ensure, zones, network.ipam.attachments.values())
    network.mtu = options.mtu or await asyncio.to_thread(uplink.default_route_mtu)
    await network.repair()


def _own_addresses() -> list[str]:
    with rtnetlink.connect() as connection:
        return [str(entry.address.ip) for entry in connection.addresses() if not entry.address.is_loopback and entry.scope == 0]


async def serve_cluster(options: Options, kubeconfig: Path, name: str, addresses: tuple[str, ...], backend: str) -> None:
    """Run the pod network of a node of the kubeconfig's cluster until cancelled."""
    from moorings_core.swaps.network.node import NetworkSwap

    config = ClusterConfig()
    network = replace(
        config.network, backend=backend, pod_cidrs=options.cidrs or options.inside or config.network.pod_cidrs, mtu=options.mtu
    )
    parameters = {"binDir": str(options.bin_dir), "confDir": str(options.conf_dir), "stickyAddresses": options.sticky}
    parameters |= {"blockSize": options.block_size, "noMasquerade": options.inside, "cloudMetadata": options.cloud_metadata}
    async with HttpClient.from_kubeconfig(kubeconfig) as client:
        addresses = addresses or await wait_for_addresses(client, name)
        context = NodeContext(name, addresses, client, replace(config, network=network), options.root, options.run)
        async with in_background(supervise("node condition", partial(keep_available, context, partial(_gets_new_pods, options)))):
            await aggregated_api.beside(NetworkSwap(context, parameters).run(), context, options.flow_certificates)


async def _gets_new_pods(options: Options) -> bool:
    """While the runtime still calls a plugin that has left, the Node's taint rightly keeps pods away."""
    return not await asyncio.to_thread(install.shadowing_problem, options.conf_dir)
