"""Stub domains: names that go to servers of their own, and never to the general upstreams."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial

from moorings_core.config.resolv_conf import Upstream
from moorings_core.values.dns_patterns import parents

from .forward import Forwarder


class StubDomains:
    """One forwarder, with its cache, for each list of servers."""

    def __init__(self) -> None:
        self._by_servers: dict[tuple[Upstream, ...], Forwarder] = {}
        self._by_domain: dict[str, Forwarder] = {}

    def configure(self, domains: Mapping[str, Sequence[Upstream]]) -> None:
        """Use these domains from now on. Servers that stay keep their cache."""
        lists = {tuple(servers) for servers in domains.values()}
        self._by_servers = {servers: self._by_servers.get(servers) or Forwarder(partial(list, servers)) for servers in lists}
        self._by_domain = {domain: self._by_servers[tuple(servers)] for domain, servers in domains.items()}

    def forwarder(self, name: str) -> Forwarder | None:
        """Return the forwarder of the longest domain that a name is in."""
        if not self._by_domain:
            return None
        return next((self._by_domain[domain] for domain in (name, *parents(name)) if domain in self._by_domain), None)
