"""Connections to Services from a probe pod: a pod's packets are forwarded, so they meet other rules than the node's own."""

import asyncio
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress
from functools import partial
from ipaddress import ip_address

from moorings_core.base.threads import run_to_completion
from moorings_core.client.resources import NODES
from moorings_core.kernel.rtnetlink import RtnetlinkError
from moorings_core.network import peers
from moorings_core.network.announcements import view_of
from moorings_core.network.probe_pod import ProbePod, probe_addresses
from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import ProxyError
from moorings_core.swaps.probing import PROBE_SECONDS, probe_failure

from .probe import PORT

BASELINE_SECONDS = 1.5


class PodPath:
    """If a pod reaches the API servers through the old proxy, it has to reach them through the new one."""

    def __init__(self, context: NodeContext) -> None:
        self._context = context
        self._api_address = context.config.services.api_address
        self._sources: tuple[str, ...] = ()
        """The probe pod's addresses, if the baseline has passed"""

    async def take_baseline(self) -> None:
        """Try the Service `kubernetes`. Raises ApiError."""
        self._sources = ()
        node = await self._context.client.get(NODES, self._context.name)
        if not view_of(node).sends:  # the pod range belongs to another plugin
            return
        sources = probe_addresses(peers.read(node).peer)
        with suppress(OSError, RtnetlinkError):  # the chart's proxy may not create namespaces
            if not await _failure(sources, self._api_address, BASELINE_SECONDS):
                self._sources = sources

    async def verify(self, addresses: Sequence[str]) -> None:
        """Connect to the probe Service, in the family in which it leads to the API servers. Raises MooringsError, OSError."""
        if not self._sources:
            return
        for address in addresses:
            is_comparable = ip_address(address).version == ip_address(self._api_address).version
            if is_comparable and (failure := await _failure(self._sources, address, PROBE_SECONDS)):
                raise ProxyError(f"pods do not reach the probe Service at {address}: {failure}. Check the node's forwarding rules")


async def _failure(sources: Sequence[str], address: str, seconds: float) -> str:
    with ExitStack() as stack:
        pod = await run_to_completion(lambda: stack.enter_context(closing(ProbePod(sources))))
        return await probe_failure(partial(_connect, pod, address), seconds)


async def _connect(pod: ProbePod, address: str) -> None:
    with pod.tcp_socket(ip_address(address).version) as caller:
        await asyncio.get_running_loop().sock_connect(caller, (address, PORT))
