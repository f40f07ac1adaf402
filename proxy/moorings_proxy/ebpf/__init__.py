"""The eBPF proxy backend: the node's TCP sockets are connected to endpoints directly (socket load balancing), all else uses nftables."""

from __future__ import annotations

from moorings_core.ports.proxy import ProxyError
from moorings_proxy.backend import Backend

from . import compiler
from .proxier import EbpfProxy

__all__ = ["EbpfProxy", "backend"]


def check() -> None:
    """Raise ProxyError when this machine lacks what the programs need."""
    if problem := compiler.missing():
        raise ProxyError(f"the proxy backend ebpf can't work here: {problem}")


backend = Backend(EbpfProxy, check, "ebpf")
