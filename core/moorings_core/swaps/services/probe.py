"""A node's connections to the probe Service of a swap, which only the new proxy serves."""

import asyncio
from collections.abc import Sequence
from functools import partial

from moorings_core.ports.proxy import ProxyError
from moorings_core.swaps.probing import has_route, probe_failure

PORT = 443
START_FOREIGN = "; start kube-proxy or its replacement on every node first"


async def probe_addresses(addresses: Sequence[str], is_external: bool) -> list[str]:
    """Connect to the ClusterIPs that the node has a route to, and return them. Raises ProxyError."""
    routed = [address for address in addresses if has_route(address)]
    for address in routed:
        if failure := await probe_failure(partial(_connect, address)):
            raise ProxyError(f"the new proxy does not serve the probe Service at {address}: {failure}{START_FOREIGN * is_external}")
    return routed


async def _connect(address: str) -> None:
    _, writer = await asyncio.open_connection(address, PORT)
    writer.close()
