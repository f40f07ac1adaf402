"""Webhook configurations, read from the cache again when one changes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.kubernetes.api.admission.matching import GROUP, Equivalents, Match, Place, parsed
from moorings_core.kubernetes.api.cache.collection import Change
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.offload import on_loop
from moorings_core.ports.objects import Object, Resource, name_of

if TYPE_CHECKING:
    from moorings_core.kubernetes.api.admission.match_conditions import MatchCondition

KINDS = {"mutating": "mutatingwebhookconfigurations", "validating": "validatingwebhookconfigurations"}
EXEMPT_RESOURCES = frozenset(
    {
        *KINDS.values(),
        *("validatingadmissionpolicies", "validatingadmissionpolicybindings"),
        *("mutatingadmissionpolicies", "mutatingadmissionpolicybindings"),
    }
)
"""Resources exempt from webhooks and policies, so that none can prevent its own removal"""
VIRTUAL = frozenset({"authentication.k8s.io", "authorization.k8s.io"})


@dataclass(frozen=True, slots=True)
class Webhook:
    """One webhook of one configuration."""

    configuration: str
    name: str
    index: int
    client: Object
    rules: tuple[Object, ...]
    versions: tuple[str, ...]
    namespaces: LabelSelector
    objects: LabelSelector
    conditions: tuple[MatchCondition, ...]
    fails_closed: bool
    equivalent: bool
    side_effects: str
    timeout: float
    reinvoked: bool

    @property
    def identity(self) -> tuple[str, str, int]:
        """Its unique key."""
        return self.configuration, self.name, self.index


class WebhookConfiguration:
    """All webhooks of one kind, sorted by the name of their configuration and their index in it."""

    def __init__(self, cache: WatchCache, scheme: Scheme, kind: str) -> None:
        self._collection = cache.collection(GROUP, KINDS[kind])
        self._collection.listeners[self._forget] = None
        self._equivalents = Equivalents(scheme)
        self._hooks: list[Webhook] | None = None
        self._scheme = scheme
        self._found: dict[tuple[int, Place, tuple[str, str, str]], Sequence[tuple[Webhook, Match]]] = {}

    def __bool__(self) -> bool:
        return bool(self._collection.items)

    def matching(self, operation: str, resource: Resource, subresource: str, kind: tuple[str, str, str]) -> Sequence[tuple[Webhook, Match]]:
        """Return the webhooks whose rules match a write, with the matching resource and kind."""
        if not self._collection.items or is_exempt(resource):
            return ()
        return on_loop(self._about, operation, resource, subresource, kind)

    def _about(self, operation: str, resource: Resource, subresource: str, kind: tuple[str, str, str]) -> Sequence[tuple[Webhook, Match]]:
        place = (self._scheme.changes, (operation, resource, subresource), kind)
        found = self._found.get(place)
        if found is None:
            found = self._found[place] = self._search(*place[1:])
        return found

    def _search(self, place: Place, kind: tuple[str, str, str]) -> Sequence[tuple[Webhook, Match]]:
        if self._hooks is None:
            self._hooks = [hook for stored in self._collection.select() for hook in _hooks(stored.object)]
        matches = ((h, self._equivalents.match(h.rules, place, kind, equivalent=h.equivalent)) for h in self._hooks)
        return [(hook, match) for hook, match in matches if match is not None]

    def _forget(self, change: Change) -> None:
        self._hooks = None
        self._found.clear()


def is_exempt(resource: Resource) -> bool:
    """Whether a resource is exempt from webhooks and policies."""
    return (resource.group == GROUP and resource.plural in EXEMPT_RESOURCES) or resource.group in VIRTUAL


def _conditions(given: Sequence[Object] | None) -> tuple[MatchCondition, ...]:
    if not given:
        return ()
    from moorings_core.kubernetes.api.admission.match_conditions import match_conditions  # the evaluator is large, and few have conditions

    return match_conditions(given)


def _hooks(configuration: Object) -> list[Webhook]:
    name = name_of(configuration)
    return [
        Webhook(
            configuration=name,
            name=given["name"],
            index=index,
            client=given.get("clientConfig") or {},
            rules=tuple(given.get("rules") or ()),
            versions=tuple(given.get("admissionReviewVersions") or ()),
            namespaces=parsed(given.get("namespaceSelector")),
            objects=parsed(given.get("objectSelector")),
            conditions=_conditions(given.get("matchConditions")),
            fails_closed=given.get("failurePolicy", "Fail") == "Fail",
            equivalent=given.get("matchPolicy", "Equivalent") == "Equivalent",
            side_effects=given.get("sideEffects") or "",
            timeout=float(given.get("timeoutSeconds") or 10),
            reinvoked=given.get("reinvocationPolicy") == "IfNeeded",
        )
        for index, given in enumerate(configuration.get("webhooks") or ())
    ]
