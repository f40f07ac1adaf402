"""The class behind the entry points of the service proxies."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import Proxy, ProxySettings

from . import node_health
from .component import ProxyComponent


class Backend:
    """A `ports.proxy.StandaloneProxy` with a `ports.backend.Preflight`."""

    def __init__(self, proxy: Callable[[ProxySettings], Proxy], missing: Callable[[], None], mode: str = "") -> None:
        """missing raises ProxyError where this machine lacks what the proxy needs. mode: its name, for kube-proxy's page /proxyMode."""
        self._proxy, self._missing, self._mode = proxy, missing, mode

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> ProxyComponent:
        """Return the proxy of this node."""

        def make(settings: ProxySettings) -> Proxy:
            return self._proxy(replace(settings, pod_sockets=parameters.get("podSockets") is True))

        return ProxyComponent(context, make, health_port=node_health.PORT, mode=self._mode)

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise ProxyError where this machine lacks what the proxy needs."""
        self._missing()

    def standalone(self, settings: ProxySettings) -> Proxy:
        """Return what serves Services in the kernel."""
        return self._proxy(settings)
