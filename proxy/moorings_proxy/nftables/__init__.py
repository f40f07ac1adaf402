"""The nftables proxy backend: constant rules, and maps whose elements change with Services.

`chains` and `ruleset` have the rules, `service_elements` the map elements of a Service; `family_table` writes both to the kernel.
`inherited_sessions` reads the session affinity of the proxy that a swap replaces.
"""

from contextlib import closing

from moorings_core.kernel.nftables import connect
from moorings_core.ports.proxy import ProxyError
from moorings_proxy.backend import Backend

from .proxier import NftablesProxy

__all__ = ["NftablesProxy", "backend"]


def check() -> None:
    """Raise ProxyError when this kernel has no nf_tables."""
    try:
        with closing(connect()) as connection:
            connection.generation()
    except OSError as error:
        raise ProxyError(f"the proxy backend nftables can't work here: this kernel has no nf_tables ({error.strerror})") from error


backend = Backend(NftablesProxy, check, "nftables")
