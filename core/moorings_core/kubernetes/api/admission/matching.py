"""Match rules of webhooks and policies: their resource rules, their selectors, and equivalent versions of a resource (matchPolicy).

Source: apiserver pkg/admission/plugin/webhook/predicates and policy/matching.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.client.resources import NAMESPACES
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.ports.objects import Key, Object, Resource, labels_of

from .attributes import Attributes

GROUP = "admissionregistration.k8s.io"
EVENTS = (("", "v1", "events"), ("events.k8s.io", "v1", "events"))
Place = tuple[str, Resource, str]
"""(operation, resource, subresource)"""


@dataclass(frozen=True, slots=True)
class Match:
    """The resource and kind in which a webhook or policy receives a write."""

    resource: Resource
    kind: tuple[str, str, str]


def parsed(selector: Object | None) -> LabelSelector:
    """Return a selector of a configuration; without one it selects everything."""
    return from_label_selector(selector if selector is not None else {})


def rule_fits(rule: Object, operation: str, resource: Resource, subresource: str) -> bool:
    """Whether a rule matches a write."""
    scope = rule.get("scope") or "*"
    if scope != "*" and (scope == "Namespaced") is not resource.namespaced:
        return False
    wanted = ((rule.get("operations"), operation), (rule.get("apiGroups"), resource.group), (rule.get("apiVersions"), resource.version))
    return all(_listed(items, value) for items, value in wanted) and _resource_fits(rule.get("resources") or (), resource, subresource)


def _listed(items: Sequence[str] | None, value: str) -> bool:
    return any(item in ("*", value) for item in items or ())


def _resource_fits(names: Iterable[str], resource: Resource, subresource: str) -> bool:
    for name in names:
        plural, _, below = name.partition("/")
        if plural in ("*", resource.plural) and below in ("*", subresource):
            return True
    return False


class Equivalents:
    """The versions and groups under which one stored resource is served."""

    def __init__(self, scheme: Scheme) -> None:
        self._scheme = scheme

    def of(self, resource: Resource) -> list[Resource]:
        """Return the other ways to name a resource."""
        same = [k.resource for k in self._scheme.kinds() if (k.resource.group, k.resource.plural) == (resource.group, resource.plural)]
        if resource.plural == "events":
            found = (self._scheme.lookup(*place) for place in EVENTS)
            same += [kind.resource for kind in found if kind is not None and kind.resource.group != resource.group]
        return [r for r in same if r != resource]

    def match(self, rules: Sequence[Object], place: Place, kind: tuple[str, str, str], *, equivalent: bool) -> Match | None:
        """Return the resource and kind by which a rule matches a write, or None."""
        operation, resource, subresource = place
        if any(rule_fits(rule, operation, resource, subresource) for rule in rules):
            return Match(resource, kind)
        for rule in rules if equivalent else ():
            for other in self.of(resource):
                if rule_fits(rule, operation, other, subresource):
                    below = kind if subresource else (other.group, other.version, other.kind)
                    return Match(other, below)
        return None


def namespace_of(a: Attributes) -> str:
    """Return the namespace that a write is in; a Namespace is in itself."""
    return a.name if (a.resource.group, a.resource.plural) == ("", "namespaces") else a.key.namespace


def namespace_fits(selector: LabelSelector, a: Attributes, cache: WatchCache) -> bool:
    """Whether the namespace of a write is selected; cluster-scoped objects always match. Raises NotFound."""
    if not selector:
        return True
    is_namespace = (a.resource.group, a.resource.plural) == ("", "namespaces")
    if not a.resource.namespaced and not is_namespace:
        return True
    if is_namespace and not a.subresource and a.operation in ("CREATE", "UPDATE"):
        return selector.matches(labels_of(a.new))
    name = namespace_of(a)
    found = cache.collection("", "namespaces").get(Key("", name))
    if found is None:
        raise status_errors.not_found(NAMESPACES, name)
    return selector.matches(labels_of(found.object))


def object_fits(selector: LabelSelector, a: Attributes) -> bool:
    """Whether the old or the new object of a write is selected."""
    if not selector:
        return True
    return any(obj is not None and selector.matches((obj.get("metadata") or {}).get("labels") or {}) for obj in (a.object, a.old))


Convert = Callable[[Object, tuple[str, str, str]], Object]


def renamed(obj: Object, kind: tuple[str, str, str]) -> Object:
    """Return an object under another version of its kind, for kinds whose versions have the same fields."""
    group, version, name = kind
    return {**obj, "apiVersion": f"{group}/{version}" if group else version, "kind": name}
