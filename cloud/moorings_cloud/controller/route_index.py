"""Which node has which routes, so that those of one node can be planned without the others. Pure."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.model import Resource, ResourceKey
from moorings_cloud.engine.provider import ClusterView, Provider
from moorings_core.ports.objects import Object, name_of

Claim = ResourceKey | str
"""A route or a providerID. Nodes that have the same are planned together"""


class Part(NamedTuple):
    """Nodes that share nothing with any others, by name, and the routes that they have or had."""

    nodes: list[Object]
    keys: set[ResourceKey]


class RouteIndex:
    """The routes of all nodes, for the facts of one view."""

    def __init__(self, provider: Provider, view: ClusterView) -> None:
        self._provider, self.view = provider, replace(view, nodes=())
        self._nodes: dict[str, Object] = {}
        self.invalid: set[str] = set()
        """Nodes whose routes can't be built"""
        self._claims: dict[str, set[Claim]] = {}
        self._owners: dict[Claim, set[str]] = {}
        self.change({name_of(node): node for node in view.nodes})

    def __contains__(self, name: str) -> bool:
        return name in self._nodes

    def change(self, nodes: Mapping[str, Object | None]) -> set[Claim]:
        """Take in nodes, None for those that are gone; return what they had and have."""
        before = {claim for name in nodes for claim in self._remove(name)}
        return before | {claim for name, node in nodes.items() if node is not None for claim in self._add(name, node)}

    def claims_of(self, names: Iterable[str]) -> set[Claim]:
        """Return what nodes have."""
        return {claim for name in names for claim in self._claims[name]}

    def part(self, claims: Iterable[Claim]) -> Part:
        """Return all that has to be planned with these claims."""
        names, seen, due = set[str](), set[Claim](), set(claims)
        while due:
            seen |= due
            owners = {name for claim in due for name in self._owners.get(claim, ())}
            names |= owners
            due = self.claims_of(owners) - seen
        return Part([self._nodes[name] for name in sorted(names)], {claim for claim in seen if isinstance(claim, ResourceKey)})

    def _add(self, name: str, node: Object) -> set[Claim]:
        self._nodes[name] = node
        self._claims[name] = {node["spec"]["providerID"], *(route.key for route in self._routes(name, node))}
        for claim in self._claims[name]:
            self._owners.setdefault(claim, set()).add(name)
        return self._claims[name]

    def _routes(self, name: str, node: Object) -> Sequence[Resource]:
        try:
            return self._provider.routes_of(node, replace(self.view, nodes=(node,)))
        except CloudError:  # reported where its part is planned
            self.invalid.add(name)
            return ()

    def _remove(self, name: str) -> set[Claim]:
        self._nodes.pop(name, None)
        self.invalid.discard(name)
        claims = self._claims.pop(name, set())
        for claim in claims:
            self._owners[claim].remove(name)
            if not self._owners[claim]:
                del self._owners[claim]
        return claims
