"""The contract of proxies: moorings_core.ports.proxy.Proxy, with real traffic."""

from __future__ import annotations

import pytest

from .proxy_applications import Applications
from .proxy_flows import Flows
from .proxy_services import ServedAddresses


@pytest.mark.asyncio
class ProxyContract(ServedAddresses, Flows, Applications):
    """What every proxy must do. What the entry point names has a function `make(settings)`, which returns the `Proxy` alone."""
