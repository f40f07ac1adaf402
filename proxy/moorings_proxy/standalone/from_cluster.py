"""`moorings proxy --from-cluster`: the service proxy as the Helm chart runs it."""

import asyncio
import shutil
from contextlib import suppress
from pathlib import Path

from moorings_core.base.supervise import until_stopped
from moorings_core.ports.node import NodeContext
from moorings_core.processes.standalone.node import Host, NodePort, apply_removals, serve_node
from moorings_core.swaps.services.node import ProxySwap
from moorings_proxy.component import ProxyComponent

from .dns import StandaloneDns
from .metrics import Metrics
from .run import Options


class ServicesPort(NodePort):
    """The port `services`."""

    name = "services"

    def __init__(self, metrics: Metrics, dns: StandaloneDns | None = None) -> None:
        self._metrics = metrics
        self._dns = dns
        self._proxies: ProxySwap | None = None

    async def run(self, context: NodeContext) -> None:
        """Serve and follow swaps until cancelled."""
        self._proxies = ProxySwap(context, on_start=self._observe)
        if self._dns is None:
            await self._proxies.run()
            return
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._dns.run(context))
            await self._proxies.run()

    def obstacle(self) -> str:
        """Return why Services are not served, or ""."""
        return "" if self._proxies and self._proxies.is_serving() else "no proxy is running yet"

    def clean_up(self, context: NodeContext) -> None:
        """Remove every backend that has run here from the kernel."""
        apply_removals("proxy", context)
        with suppress(FileNotFoundError):
            shutil.rmtree(context.root / "proxies")

    def _observe(self, component: object) -> None:
        if isinstance(component, ProxyComponent):
            component.observe(self._metrics)


async def serve(options: Options, root: Path, status_address: str) -> None:
    """Serve until SIGTERM or SIGINT; the kernel's rules stay in force after that. Raises MooringsError."""
    metrics = Metrics()
    dns = await asyncio.to_thread(StandaloneDns, options.dns_config) if options.dns_config else None
    host = Host(options.node, root, root, options.cgroup)
    await until_stopped(serve_node(options.kubeconfig, host, ServicesPort(metrics, dns), status_address, metrics.registry))
