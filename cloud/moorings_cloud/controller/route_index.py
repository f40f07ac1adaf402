"""Which node has which routes, so that those of one node can be planned without the others. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple

from moorings_cloud.engine.model import Resource, ResourceKey
from moorings_cloud.engine.provider import ClusterView, RoutesByNode
from moorings_core.ports.objects import Object

Claim = ResourceKey | str
"""A route or a providerID. If two nodes have the same, only the plan of all routes says what is to exist"""


class RouteChange(NamedTuple):
    """desired: the routes of the changed nodes; keys: of those, and of the routes that these nodes had."""

    desired: list[Resource]
    keys: set[ResourceKey]


class RouteIndex:
    """The routes of all nodes, for the facts of one view."""

    def __init__(self, provider: RoutesByNode, view: ClusterView) -> None:
        self._provider, self.view = provider, replace(view, nodes=())
        self._claims: dict[str, set[Claim]] = {}
        self._owners: dict[Claim, set[str]] = {}
        self.change({node["metadata"]["name"]: node for node in view.nodes})

    def change(self, nodes: Mapping[str, Object | None]) -> RouteChange | None:
        """Take in nodes, None for those that are gone. Return None if the change concerns other nodes, too. Raises CloudError."""
        before = {claim for name in nodes for claim in self._remove(name)}
        was_shared = any(claim in self._owners for claim in before)
        desired = [route for name, node in nodes.items() if node is not None for route in self._add(name, node)]
        after = {claim for name in nodes for claim in self._claims.get(name, ())}
        if was_shared or any(len(self._owners[claim]) > 1 for claim in after):
            return None
        return RouteChange(desired, {claim for claim in before | after if isinstance(claim, ResourceKey)})

    def _add(self, name: str, node: Object) -> list[Resource]:
        routes = list(self._provider.routes_of(node, replace(self.view, nodes=(node,))))
        self._claims[name] = {node["spec"]["providerID"], *(route.key for route in routes)}
        for claim in self._claims[name]:
            self._owners.setdefault(claim, set()).add(name)
        return routes

    def _remove(self, name: str) -> set[Claim]:
        claims = self._claims.pop(name, set())
        for claim in claims:
            self._owners[claim].remove(name)
            if not self._owners[claim]:
                del self._owners[claim]
        return claims
