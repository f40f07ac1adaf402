"""RBAC authorizer: role-based access control over the cache, with an index of bindings by user and group.

A user's permissions in a namespace are computed once and cached until a role or binding changes.
"""

import functools
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.scheme.warnings.common import quoted
from moorings_core.kubernetes.api.cache.collection import Change
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.offload import on_loop
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.objects import Key, Object, key_of, namespace_of

from .attributes import RBAC, Attributes, Decision
from .policy_rules import PolicyRule, parse

MAX_CACHED_PERMISSIONS = 4096
MAX_CACHED_GROUPS = 1000
MAX_INDEXED_SUBJECTS = 1000
ACCOUNT = "system:serviceaccount:"
Subject = tuple[str, str, str]
"""(kind "User" or "Group", name, the namespace that the binding is for: "" is all)"""


@dataclass
class BoundSubject:
    """A binding and the position of one of its subjects."""

    binding: Object
    position: int

    @functools.cached_property
    def decision(self) -> Decision:
        """The decision on every request that the binding allows this subject."""
        return Decision(True, f"RBAC: allowed by {_described(self)}")


class LargeBinding:
    """A binding with so many subjects that indexing each at a change would block the event loop."""

    def __init__(self, binding: Object) -> None:
        self.binding = binding

    @functools.cached_property
    def positions(self) -> dict[Subject, int]:
        """The first position of each subject."""
        found = subjects(self.binding)
        return dict(zip(reversed(found), range(len(found) - 1, -1, -1), strict=True))


@dataclass(slots=True)
class Permissions:
    """A user's rules in a namespace; `errors`: roles that are bound but do not exist."""

    rules: list[tuple[PolicyRule, BoundSubject]] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    _concerning: dict[tuple[str, str, str], list[tuple[PolicyRule, BoundSubject]]] = field(default_factory=dict)

    def allowing(self, asked: Attributes) -> BoundSubject | None:
        """Return the rule that allows a request, or None."""
        if asked.path:
            return next((grant for rule, grant in self.rules if rule.allows(asked)), None)
        what = (asked.group, asked.plural, asked.subresource)
        found = self._concerning.get(what)
        if found is None:
            found = [(rule, grant) for rule, grant in self.rules if rule.concerns(*what)]
            if len(self._concerning) < MAX_CACHED_PERMISSIONS:
                self._concerning[what] = found
        for rule, grant in found:
            if rule.permits(asked.verb, asked.name):
                return grant
        return None


class RbacAuthorizer:
    """The authorizer. It starts to follow the cache at the first decision."""

    def __init__(self, cache: WatchCache) -> None:
        self._cache = cache
        self._subjects: dict[Subject, dict[tuple[str, str], BoundSubject]] = {}
        self._large: dict[tuple[str, str], LargeBinding] = {}
        self._kept = BoundedCache[tuple[str, tuple[str, ...], str], Permissions](MAX_CACHED_PERMISSIONS)
        self._following = False

    def decide(self, asked: Attributes) -> Decision:
        """Return whether a rule bound to the user allows it, and by which binding."""
        permissions = self.permissions(asked.user, asked.namespace)
        grant = permissions.allowing(asked)
        if grant is not None:
            return grant.decision
        return Decision(False, f"RBAC: {_together(permissions.errors)}" if permissions.errors else "")

    def permissions(self, user: User, namespace: str) -> Permissions:
        """Return all that is bound to a user: cluster-wide, and in a namespace unless it is ""."""
        if not self._following:
            on_loop(self._follow)
        if len(user.groups) > MAX_CACHED_GROUPS:
            return self._collect(user, namespace)  # of a SubjectAccessReview: it takes long, and is not repeated
        return on_loop(self._permissions, user, namespace)

    def _permissions(self, user: User, namespace: str) -> Permissions:
        key = (user.name, user.groups, namespace)
        found = self._kept.get(key)
        if found is None:
            found = self._collect(user, namespace)
            # Any client can make up names of namespaces.
            if not namespace or self._cache.collection("", "namespaces").get(Key("", namespace)):
                self._kept[key] = found
        return found

    def rules_of(self, reference: Object, namespace: str) -> list[Object] | None:
        """Return the rules of a roleRef as written, or None where there is no such role."""
        plural, place = _place(reference, namespace)
        stored = self._cache.collection(RBAC, plural).get(place)
        return None if stored is None else stored.object.get("rules") or []

    def _collect(self, user: User, namespace: str) -> Permissions:
        grants: dict[tuple[str, str], BoundSubject] = {}
        for kind, name in (("User", user.name), *(("Group", group) for group in user.groups)):
            for scope in ("", namespace) if namespace else ("",):
                for place, grant in self._grants((kind, name, scope)):
                    if place not in grants or grant.position < grants[place].position:
                        grants[place] = grant
        found = Permissions()
        for place, grant in sorted(grants.items()):
            reference = grant.binding["roleRef"]
            rules = self.rules_of(reference, place[0])
            if rules is None:
                found.errors.append(f"{reference['kind'].lower()}.{RBAC} {quoted(reference['name'])} not found")
            else:
                found.rules += [(rule, grant) for rule in parse(rules)]
        return found

    def _grants(self, subject: Subject) -> Iterator[tuple[tuple[str, str], BoundSubject]]:
        yield from list(self._subjects.get(subject, {}).items())
        for place, large in list(self._large.items()) if self._large else ():
            if (position := large.positions.get(subject)) is not None:
                yield place, BoundSubject(large.binding, position)

    def _follow(self) -> None:
        self._following = True
        for plural in ("clusterrolebindings", "rolebindings"):
            collection = self._cache.collection(RBAC, plural)
            for stored in collection.select():
                self._add(stored.object)
            collection.listeners[self._rebind] = None
        for plural in ("clusterroles", "roles"):
            self._cache.collection(RBAC, plural).listeners[self._forget] = None

    def _forget(self, change: Change) -> None:
        self._kept.clear()

    def _rebind(self, change: Change) -> None:
        self._kept.clear()
        if change.old is not None and self._large.pop(change.key, None) is None:
            for subject in set(subjects(change.old.object)):
                self._subjects[subject].pop(change.key)
                if not self._subjects[subject]:
                    del self._subjects[subject]
        if change.new is not None:
            self._add(change.new.object)

    def _add(self, binding: Object) -> None:
        place = key_of(binding)
        if len(binding.get("subjects") or ()) > MAX_INDEXED_SUBJECTS:
            self._large[place] = LargeBinding(binding)
            return
        for position, subject in enumerate(subjects(binding)):
            self._subjects.setdefault(subject, {}).setdefault(place, BoundSubject(binding, position))


def subjects(binding: Object) -> list[Subject]:
    """Return the subjects of a binding in order; an invalid one becomes a subject that matches no user."""
    namespace = namespace_of(binding)
    return [_subject(subject, namespace) for subject in binding.get("subjects") or ()]


def _subject(subject: Object, namespace: str) -> Subject:
    kind, name = subject.get("kind", ""), subject.get("name", "")
    if kind != "ServiceAccount":
        return kind, name, namespace
    home = subject.get("namespace") or namespace
    return ("User", f"{ACCOUNT}{home}:{name}", namespace) if home else ("", "", namespace)


def _place(reference: Object, namespace: str) -> tuple[str, Key]:
    if reference["kind"] == "Role":
        return "roles", Key(namespace, reference["name"])
    return "clusterroles", Key("", reference["name"])


def _described(grant: BoundSubject) -> str:
    binding, subject = grant.binding, grant.binding["subjects"][grant.position]
    reference, metadata = binding["roleRef"], binding["metadata"]
    namespace = metadata.get("namespace", "")
    name = f"{metadata['name']}/{namespace}" if namespace else metadata["name"]
    who = subject["name"]
    if subject["kind"] == "ServiceAccount":
        who += f"/{subject.get('namespace') or namespace}"
    kind = "RoleBinding" if namespace else "ClusterRoleBinding"
    role = f"{reference['kind']} {quoted(reference['name'])}"
    return f"{kind} {quoted(name)} of {role} to {subject['kind']} {quoted(who)}"


def _together(errors: Iterable[str]) -> str:
    """Return errors as Go's aggregate writes them."""
    different = list(dict.fromkeys(errors))
    return different[0] if len(different) == 1 else f"[{', '.join(different)}]"
