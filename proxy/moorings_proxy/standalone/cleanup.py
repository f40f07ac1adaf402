"""`moorings proxy --cleanup`: removes a backend from the kernel and reads the result back."""

from moorings_core.base.polling import Attempts
from moorings_core.ports.proxy import Proxy, ProxyError

DRAIN_SECONDS = 330.0
"""How long open flows are waited for: IPVS keeps an idle UDP flow for 300 s"""
POLL_SECONDS = 0.5


async def clean_up(proxy: Proxy, backend: str, *, dry_run: bool = False) -> list[str]:
    """Return what was removed, or would be. Raises ProxyError if something is left."""
    parts = proxy.installed()
    if parts is None:
        if dry_run:
            raise ProxyError(f"the proxy backend {backend} does not support --dry-run: it can't list what it has in the kernel")
        await _drain(proxy, backend)
        return [f"the proxy backend {backend}, by its own report"]
    if not dry_run:
        await _drain(proxy, backend)
        if remains := proxy.installed():
            raise ProxyError(f"still in the kernel: {', '.join(remains)}. Stop the running proxy or agent, then run the command again")
    return list(parts)


async def _drain(proxy: Proxy, backend: str) -> None:
    async for _ in Attempts(DRAIN_SECONDS, POLL_SECONDS):
        if await proxy.handover():
            return
    raise ProxyError(f"the proxy backend {backend} still has open connections. Run the command again when they have closed")
