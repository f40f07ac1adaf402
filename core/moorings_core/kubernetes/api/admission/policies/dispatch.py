"""Dispatcher of admission policies: which policies apply to a write, with which parameters, and in what order."""

from collections.abc import Callable, Iterator

from moorings_core.base.scheme.kinds import Kind, Scheme
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.kubernetes.api.admission.attributes import Attributes, Operation
from moorings_core.kubernetes.api.admission.matching import Match, namespace_of
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, Resource, labels_of

from .configuration import BoundPolicy, PolicyConfiguration
from .environment import Environment, Invocation


class NotConfigured(ValueError):
    """A policy's parameters can't be found: its failurePolicy decides."""


def parameters(policy: Object, binding: Object, namespace: str, cache: WatchCache, scheme: Scheme) -> list[Object | None]:
    """Return the parameters, with each of which a policy is evaluated; [None] for one without, [] for none at all.

    Raises NotConfigured.
    Source: apiserver policy/generic CollectParams.
    """
    kind, reference = parameter_kind(policy, scheme), binding["spec"].get("paramRef")
    if kind is None or not reference:
        return [None]
    if reference.get("namespace") and not kind.resource.namespaced:
        raise NotConfigured("paramRef.namespace must not be provided for a cluster-scoped `paramKind`")
    home = (reference.get("namespace") or namespace) if kind.resource.namespaced else ""
    if kind.resource.namespaced and not home:
        raise NotConfigured("cannot use namespaced paramRef in policy binding that matches cluster-scoped resources")
    collection = cache.collection(kind.resource.group, kind.resource.plural)
    found: list[Object | None] = []
    if reference.get("name"):
        stored = collection.get(Key(home, reference["name"]))
        found = [stored.object] if stored is not None else []
    elif reference.get("selector") is not None:
        selector = from_label_selector(reference["selector"])
        found = [s.object for s in collection.select(home) if selector.matches(labels_of(s.object))]
    if not found and reference.get("parameterNotFoundAction") == "Deny":
        raise NotConfigured("no params found for policy binding with `Deny` parameterNotFoundAction")
    return found


def parameter_kind(policy: Object, scheme: Scheme) -> Kind | None:
    """Return the kind of a policy's parameters, or None where it has none. Raises NotConfigured."""
    wanted = policy["spec"].get("paramKind")
    if not wanted:
        return None
    group, _, version = wanted["apiVersion"].rpartition("/")
    found = scheme.by_kind(group, version, wanted["kind"])
    if found is None:
        raise NotConfigured(f"failed to find resource referenced by paramKind: '{wanted['apiVersion']}, Kind={wanted['kind']}'")
    return found


class Policies:
    """Policies of both kinds."""

    def __init__(self, cache: WatchCache, scheme: Scheme) -> None:
        self._cache, self._scheme = cache, scheme
        self._mutating, self._validating = (
            PolicyConfiguration(cache, scheme, "mutating"),
            PolicyConfiguration(cache, scheme, "validating"),
        )
        self.environment = Environment(cache, scheme)

    def concerns(self, operation: Operation, resource: Resource, subresource: str) -> bool:
        """Whether the rules of a policy match such a write."""
        return any(each.matching(operation, resource, subresource) for each in (self._mutating, self._validating))

    def mutate(self, a: Attributes, plugins: Callable[[], None]) -> None:
        """Run mutating policies; after a change `plugins` run again, and then the policies with reinvocationPolicy IfNeeded."""
        if a.object is None or not self._mutating.matching(a.operation, a.resource, a.subresource):
            return
        from .mutating import mutate  # the evaluator is large, and few clusters have policies

        mutate(self.environment, list(self.invocations(self._mutating, a)), a, plugins)

    def validate(self, a: Attributes) -> None:
        """Run validating policies. Raises the error of the first that refuses."""
        if not self._validating.matching(a.operation, a.resource, a.subresource):
            return
        from .validating import validate

        validate(self.environment, list(self.invocations(self._validating, a)), a)

    def invocations(self, configuration: PolicyConfiguration, a: Attributes) -> Iterator[Invocation]:
        """Yield the policies to evaluate for a write, once for each binding and parameter."""
        nowhere = Match(a.resource, a.group_version_kind)
        for configured in configuration.matching(a.operation, a.resource, a.subresource):
            try:
                match = configuration.match(configured.policy["spec"].get("matchConstraints") or {}, a)
                if match is not None:
                    parameter_kind(configured.policy, self._scheme)
            except (NotFound, ValueError) as error:
                yield Invocation(configured, None, nowhere, problem=f"failed to configure policy: {error}")
                continue
            if match is not None:
                for binding in configured.bindings:
                    yield from self._bound(configuration, configured, binding, match, a)

    def _bound(
        self, configuration: PolicyConfiguration, configured: BoundPolicy, binding: Object, match: Match, a: Attributes
    ) -> Iterator[Invocation]:
        try:
            resources = binding["spec"].get("matchResources")
            if resources is not None and configuration.match(resources, a) is None:
                return
            home = namespace_of(a)
            for parameter in parameters(configured.policy, binding, home, self._cache, self._scheme):
                yield Invocation(configured, binding, match, parameter)
        except (NotConfigured, NotFound, ValueError) as error:
            yield Invocation(configured, binding, match, problem=f"failed to configure binding: {error}")
