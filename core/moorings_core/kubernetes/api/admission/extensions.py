"""How moorings' features add their kinds to the API server, together with the rules for writing them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache

from prometheus_client.registry import Collector

from moorings_core.base.entry_points import entry_points
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.node_authorizer import NodeSecrets
from moorings_core.kubernetes.api.access.node_view import NodeView
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests.context import Guard, User
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Key, Object, Resource

from .attributes import Attributes
from .plugin import PluginStep

GROUP = "moorings.api"
GroupResource = tuple[str, str]
NodeCheck = Callable[[NodeView, str, str, Object, Object], str]
"""Takes the operation, the subresource, and the new and the old object. Returns why the node may not write it, or an empty string"""


@dataclass(frozen=True, slots=True)
class ApiExtension:
    """A feature's part of the API server. The feature registers it in the entry-point group `moorings.api`."""

    definitions: Sequence[Callable[[], Iterable[tuple[Resource, Object]]]]
    guards: Mapping[GroupResource, Callable[[UnionAuthorizer, WatchCache, User], Guard]]
    """Authorization by the content of a write, for all users outside system:masters"""
    mutating: Sequence[PluginStep] = ()
    validating: Sequence[PluginStep] = ()
    node_checks: Mapping[GroupResource, NodeCheck] = field(default_factory=dict)
    node_secrets: NodeSecrets | None = None
    may_exceed_quota: Callable[[WatchCache, Attributes], bool] | None = None
    collectors: Sequence[Callable[[WatchCache], Collector]] = ()


@cache
def registered() -> Sequence[ApiExtension]:
    """Return the extensions. Raises MooringsError if there are none, because stored kinds would be served without their guards."""
    extensions = [entry.load() for _, entry in sorted(entry_points(GROUP).items())]
    if not extensions:
        raise MooringsError(f"the entry points {GROUP} are not installed: install moorings again, or run `make setup` in a clone")
    return extensions


def node_secrets(watch_cache: WatchCache, node: str, pods: Sequence[Object]) -> Iterator[Key]:
    """Yield the Secrets that the extensions let a node read."""
    for extension in registered():
        if extension.node_secrets:
            yield from extension.node_secrets(watch_cache, node, pods)


def node_check(resource: GroupResource) -> NodeCheck | None:
    """Return an extension's check of what nodes write to a resource."""
    return next((extension.node_checks[resource] for extension in registered() if resource in extension.node_checks), None)


def may_exceed_quota(watch_cache: WatchCache, write: Attributes) -> bool:
    """Whether an extension admits a write although its namespace has used up its quota."""
    return any(extension.may_exceed_quota(watch_cache, write) for extension in registered() if extension.may_exceed_quota)
