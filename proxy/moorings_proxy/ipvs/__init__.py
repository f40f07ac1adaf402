"""The IPVS proxy backend: the kernel's IP virtual servers choose the endpoints.

Start at `proxier`. `routes` brings packets in, `ruleset` marks them, and each mark selects one of the `virtual_servers`.
"""

from moorings_core.kernel import ipvs
from moorings_core.ports.proxy import ProxyError
from moorings_proxy.backend import Backend

from .proxier import IpvsProxy

__all__ = ["IpvsProxy", "backend"]


def check() -> None:
    """Raise ProxyError when this kernel lacks IP virtual servers."""
    if not ipvs.is_there():
        raise ProxyError(f"the proxy backend ipvs can't work here: {ipvs.MISSING}")


backend = Backend(IpvsProxy, check, "ipvs")
