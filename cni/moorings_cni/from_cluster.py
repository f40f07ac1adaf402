"""`moorings cni serve --from-cluster`: the pod network as the Helm chart runs it."""

import shutil
from contextlib import suppress
from functools import partial
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.network.bird.daemon import PODS, Bird
from moorings_core.ports.network import NetworkError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.runtime import CniDirectories
from moorings_core.processes.standalone.network import KubeletNetwork, forget_foreign_plugin
from moorings_core.processes.standalone.node import Host, NodePort, serve_node

from . import cleanup, install, pod_hold, status
from .flows import aggregated_api
from .standalone import Options

log = get_logger(__name__)


class NetworkPort(NodePort):
    """The port `network`."""

    name = "network"

    def __init__(self, options: Options, runtime_socket: Path) -> None:
        self._options = options
        self._runtime_socket = runtime_socket
        self._places = options.conf_dir, options.bin_dir, options.run
        self._network: KubeletNetwork | None = None

    async def run(self, context: NodeContext) -> None:
        """Serve until cancelled. Raises NetworkError on a node that another plugin serves, unless the cluster migrates from it."""
        pod_hold.release(*self._places)
        conf_dir = self._options.conf_dir
        self._network = network = KubeletNetwork(context, self._runtime_socket, partial(pod_hold.held, *self._places))
        is_new = not network.is_external and not any((conf_dir / name).exists() for name in install.CONFIG_NAMES)
        if is_new and not await network.leave_pods_to_foreign_plugin():
            foreign = install.foreign_configuration(conf_dir)
            if foreign and foreign.name < install.CONFIG_NAME:
                advice = "migrate by way of network.backend: external, or delete the file if its plugin is gone"
                raise NetworkError(f"{foreign} gives this node's pods to another CNI plugin: {advice}")
        await aggregated_api.beside(network.run(), context, self._options.flow_certificates)

    def obstacle(self) -> str:
        """Return why new pods would not be connected, or ""."""
        if self._network and self._network.is_external:
            return ""
        return status.obstacle(self._options) or ("" if self._network and self._network.has_routes else "no routes to other nodes yet")

    def clean_up(self, context: NodeContext) -> None:
        """Remove the plugin, its links, routes and rules, and its state."""
        pod_hold.release(*self._places)
        for step in cleanup.run(self._options, dry_run=False):
            log.info("cleaning up", step=step)
        Bird(context.run / "bgp").withdraw(PODS)
        forget_foreign_plugin(context)
        (context.run / "attachments.journal").unlink(missing_ok=True)
        with suppress(FileNotFoundError):
            shutil.rmtree(context.root / "cni")


async def serve(options: Options, kubeconfig: Path | None, name: str, runtime_socket: Path, status_address: str) -> None:
    """Serve until cancelled. Raises MooringsError."""
    host = Host(name, options.root, options.run, cni=CniDirectories(options.conf_dir, options.bin_dir))
    await serve_node(kubeconfig, host, NetworkPort(options, runtime_socket), status_address, status.registry())
