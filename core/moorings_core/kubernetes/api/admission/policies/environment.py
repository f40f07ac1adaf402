"""What the evaluators of both kinds of admission policies are given: an invocation, and what they need of the server."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.decode_result import decode_result
from moorings_core.kubernetes.api.admission.matching import Match, renamed
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.collectors import LabelledHistogram
from moorings_core.ports.objects import Key, Object

from .configuration import BoundPolicy

if TYPE_CHECKING:
    from moorings_core.base.cel.library.authorization import Ask

CHECK_SECONDS = (0.0000005, 0.001, 0.01, 0.1, 1.0)


@dataclass(frozen=True, slots=True)
class Invocation:
    """One policy under one binding with one parameter; problem: why it can't be evaluated."""

    configured: BoundPolicy
    binding: Object | None
    match: Match
    parameter: Object | None = None
    problem: str = ""


class Environment:
    """Values, schemas and the authorizer of policies' expressions. asker: makes the CEL authorizer."""

    def __init__(self, cache: WatchCache, scheme: Scheme) -> None:
        self._cache, self._scheme = cache, scheme
        labels = ("policy", "policy_binding", "error_type", "enforcement_action")
        name = "apiserver_validating_admission_policy_check"
        self.checks = LabelledHistogram(f"{name}_duration_seconds", "Validations that fail", labels, CHECK_SECONDS, name)
        self.asker: Callable[[Attributes], Ask | None] = lambda a: None

    def values(self, invocation: Invocation, a: Attributes) -> dict[str, Any]:
        """Return the values of the variables of a policy's expressions."""
        from moorings_core.kubernetes.api.admission.match_conditions import variables_of

        obj, old = (self._as(o, invocation.match, a) for o in (a.object, a.old))
        return variables_of(a, invocation.match, obj, old, params=invocation.parameter, namespaceObject=self._namespace(a))

    def schema(self, a: Attributes) -> Any:
        """Return the schema of the objects of a write, or None."""
        group, version, kind = a.group_version_kind
        found = self._scheme.by_kind(group, version, kind)
        return found.schema if found is not None else None

    def remade(self, a: Attributes, new: Object) -> Object:
        """Return the decoded result of a mutation. Raises TypeMismatch."""
        return decode_result(self._scheme, a, new)

    def _namespace(self, a: Attributes) -> Object | None:
        found = self._cache.collection("", "namespaces").get(Key("", a.key.namespace)) if a.resource.namespaced else None
        return found.object if found is not None else None

    def _as(self, obj: Object | None, match: Match, a: Attributes) -> Object | None:
        if obj is None or (match.kind == a.group_version_kind and "kind" in obj):
            return obj
        return renamed(obj, match.kind)
