"""The eBPF proxy backend: the node's TCP sockets are connected to endpoints directly (socket load balancing), all else uses nftables.

Start at `proxier`. `compiler` builds the programs, `pinned_programs` keeps them loaded, and `maps` gives them the Services. `short_cut`
forwards TCP between pods of different nodes past netfilter.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import ProxyError
from moorings_proxy.backend import Backend
from moorings_proxy.component import ProxyComponent

from . import compiler
from .proxier import EbpfProxy

__all__ = ["EbpfProxy", "backend"]


def check() -> None:
    """Raise ProxyError when this machine lacks what the programs need."""
    if problem := compiler.missing():
        raise ProxyError(f"the proxy backend ebpf can't work here: {problem}")


class EbpfBackend(Backend):
    """Also reads the parameter shortCut."""

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> ProxyComponent:
        """Return the proxy of this node."""
        proxy = partial(EbpfProxy, short_cut=parameters.get("shortCut") is True)
        return Backend(proxy, check, self._mode).create(context, parameters)


backend = EbpfBackend(EbpfProxy, check, "ebpf")
