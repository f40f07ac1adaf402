"""The routing table: all fragments merged by frontend, host name and path. A change costs what its fragment holds."""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from typing import Generic, NamedTuple, TypeVar

from .matching import REGEX, most_specific, path_key, regex_length
from .model import Certificate, Fragment, Frontend, Listener, Rule, is_guarded

K = TypeVar("K", bound=Hashable)
V = TypeVar("V")


class Host(NamedTuple):
    """A host name of a frontend."""

    frontend: str
    name: str


class Location(NamedTuple):
    """A path of a host, as `matching.path_key` writes it."""

    host: Host
    path: str


@dataclass(slots=True)
class Changes:
    """What may be different after an update."""

    frontends: bool = False
    locations: set[Location] = field(default_factory=set)
    certificates: set[Host] = field(default_factory=set)


class RoutingTable:
    """Frontends by name, and the rules and certificates of each."""

    def __init__(self) -> None:
        self.frontends: dict[str, Frontend] = {}
        self._fragments: dict[str, Fragment] = {}
        self._rules: _Merged[Location, Rule] = _Merged()
        self._certificates: _Merged[Host, Certificate] = _Merged()

    def update(self, name: str, fragment: Fragment | None, changes: Changes) -> None:
        """Replace or remove a fragment, and note in `changes` what that touches."""
        old, new = self._fragments.pop(name, {}), fragment or {}
        if new:
            self._fragments[name] = new
        changes.locations |= self._rules.replace(name, _rules(old), _rules(new))
        changes.certificates |= self._certificates.replace(name, _certificates(old), _certificates(new))
        if old.get("frontends") != new.get("frontends"):
            changes.frontends = True
            for frontend in old.get("frontends", ()):
                self.frontends.pop(frontend["name"], None)
            self.frontends |= {frontend["name"]: frontend for frontend in new.get("frontends", ())}

    def everything(self) -> Changes:
        """Return the changes that lead from an empty table to this one."""
        return Changes(True, self._rules.keys(), self._certificates.keys())

    def rules(self, location: Location) -> list[Rule]:
        """Return the rules of a location in the order in which they are tried; longer regular expressions come first."""
        found = self._rules.get(location)
        found.sort(key=lambda rule: (-regex_length(rule["path"]) if location.path == REGEX else 0, rule["order"]))
        return list(_with_canaries(found))

    def certificates(self, host: Host) -> list[str]:
        """Return the certificates that are served for a server name."""
        found = self._certificates.get(host)
        return min(found, key=lambda each: each["order"])["pems"] if found else []

    def listener(self, host: Host) -> Listener | None:
        """Return the listener that a host name belongs to."""
        frontend = self.frontends.get(host.frontend)
        listeners = {each["hostname"]: each for each in frontend["listeners"]} if frontend else {}
        found = most_specific(host.name, listeners)
        return None if found is None else listeners[found]


class _Merged(Generic[K, V]):
    """Values by key, and by the fragment that they come from."""

    def __init__(self) -> None:
        self._values: dict[K, dict[str, list[V]]] = {}

    def replace(self, fragment: str, old: dict[K, list[V]], new: dict[K, list[V]]) -> set[K]:
        for key in old.keys() - new.keys():
            del self._values[key][fragment]
            if not self._values[key]:
                del self._values[key]
        for key, values in new.items():
            self._values.setdefault(key, {})[fragment] = values
        return {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}

    def keys(self) -> set[K]:
        return set(self._values)

    def get(self, key: K) -> list[V]:
        """By the fragments' names, so that ties are not decided by which came first."""
        return [value for _, values in sorted(self._values.get(key, {}).items()) for value in values]


def _rules(fragment: Fragment) -> dict[Location, list[Rule]]:
    found: dict[Location, list[Rule]] = {}
    for rule in fragment.get("rules", ()):
        path = path_key(rule["pathType"], rule["path"])
        for host in rule["hosts"]:
            found.setdefault(Location(Host(*host), path), []).append(rule)
    return found


def _certificates(fragment: Fragment) -> dict[Host, list[Certificate]]:
    found: dict[Host, list[Certificate]] = {}
    for each in fragment.get("certificates", ()):
        found.setdefault(Host(each["frontend"], each["hostname"]), []).append(each)
    return found


def _with_canaries(rules: list[Rule]) -> Iterator[Rule]:
    """A canary has the actions of the main rule, its authentication above all, and has to be of the same namespace.

    One that asks for a restriction has actions that close it; they apply if the main rule is open.
    """
    canaries = [rule for rule in rules if rule.get("canary")]
    for main in rules:
        if not main.get("canary"):
            for canary in canaries:
                if canary["route"].split("/")[1] == main["route"].split("/")[1] and (
                    main["pathType"] != "Regex" or canary["path"] == main["path"]
                ):
                    actions = main.get("actions", {})
                    yield {**canary, "actions": actions if is_guarded(actions) else canary.get("actions", actions)}
            yield main
