"""The routing table as entries of HAProxy's maps. Pure; methods return the commands that change the running process.

hosts.map   HOST|FRONTEND        the same again where paths.map can be trusted for it, else "-"
paths.map   HOST|FRONTEND+PATH   by longest prefix: SLOT|ROUTE where the first rule only forwards, else "-"
rules.map   HOST|FRONTEND+PATH   the rules, for Lua; and under "@"+FRONTEND its listeners
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator
from typing import Any

from moorings_gateway.matching import REGEX, regex_length
from moorings_gateway.model import Rule
from moorings_gateway.routing_table import Changes, Host, Location, RoutingTable

from .encoding import digest, frontend_id, lua, word
from .slots import Slots

HOSTS, PATHS, RULES = NAMES = "hosts.map", "paths.map", "rules.map"
LUA = "-"
CHUNK = 8000
"""A command, and a line of a map's file, has to fit a buffer; a longer value is stored in chunks"""
Entries = dict[tuple[str, str], str]


class Maps:
    """The entries of all maps, by the location, host or frontend that they come from."""

    def __init__(self, slots: Slots) -> None:
        self._slots = slots
        self._entries: dict[Hashable, Entries] = {}
        self._targets: dict[Location, list[bytes]] = {}
        self._passwords: dict[Location, dict[str, tuple[str, str]]] = {}
        self._paths: dict[Host, Counter[bool]] = {}
        """How many locations a host has, by whether only Lua can match them"""
        self._wildcards: Counter[str] = Counter()
        self._frontends: set[str] = set()
        self._user_lists: set[str] = set()
        self.need_reload = False

    def follow(self, table: RoutingTable, changes: Changes) -> list[str]:
        """Take in changes."""
        commands = [command for location in changes.locations for command in self._set(location, self._location(table, location))]
        hosts = {each for location in changes.locations for each in (location.host, Host(location.host.frontend, ""))}
        if changes.frontends:
            hosts |= {*self._paths, *(each for each in self._entries if isinstance(each, Host)), *self._follow_frontends(table)}
        return commands + [command for host in hosts for command in self._set(host, self._host(table, host))]

    def files(self) -> dict[str, str]:
        """Return the text of each map."""
        lines: dict[str, list[str]] = {name: [] for name in NAMES}
        for entries in self._entries.values():
            for (name, key), value in entries.items():
                lines[name].append(f"{key} {value}\n")
        return {name: "".join(sorted(found)) for name, found in lines.items()}

    def declare(self) -> dict[str, tuple[str, str]]:
        """Note that a new process starts; return its user lists: user and hash by name, for passwords that only crypt(3) can check."""
        found = {name: each for lists in self._passwords.values() for name, each in lists.items()}
        self._user_lists, self.need_reload = set(found), False
        return found

    def _set(self, origin: Hashable, entries: Entries) -> Iterator[str]:
        old = self._entries.pop(origin, {})
        if entries:
            self._entries[origin] = entries
        for (name, key), value in entries.items():
            if old.get((name, key)) != value:
                yield f"{'set' if (name, key) in old else 'add'} map {name} {key} {value}"
        yield from (f"del map {name} {key}" for name, key in reversed(old) if (name, key) not in entries)

    def _follow_frontends(self, table: RoutingTable) -> Iterator[Host]:
        for name in self._frontends - table.frontends.keys():
            del self._entries[name]
        self._frontends = set(table.frontends)
        for name, frontend in table.frontends.items():
            listeners = {each["hostname"]: each for each in frontend["listeners"]}
            about = {"port": frontend["port"], "ingress": frontend.get("ingress"), "listeners": listeners}
            self._entries[name] = _chunked(f"@{frontend_id(name)}", lua(about))
            yield from (Host(name, hostname) for hostname in ("", *listeners))

    def _location(self, table: RoutingTable, location: Location) -> Entries:
        rules, before = table.rules(location), self._targets.pop(location, [])
        self._passwords.pop(location, None)
        self._count(location, bool(rules) - (location in self._entries))
        compiled = [self._compiled(location, rule) for rule in rules]
        self._slots.release(before)
        if not rules:
            return {}
        key = _key(location.host) + location.path
        entries = _chunked(key, lua(compiled))
        return entries if location.path == REGEX else entries | {(PATHS, key): _shortcut(rules[0], compiled[0])}

    def _count(self, location: Location, more: int) -> None:
        host, known = location.host, location.host in self._paths
        paths = self._paths.setdefault(host, Counter())
        paths[location.path == REGEX or "%" in location.path] += more
        if not paths.total():
            del self._paths[host]
        if host.name.startswith("*"):
            self._wildcards[host.frontend] += (host in self._paths) - known

    def _host(self, table: RoutingTable, host: Host) -> Entries:
        """A request for a host without an entry takes that of "", which is there unless a wildcard could match better."""
        listener, paths = table.listener(host), self._paths.get(host)
        if host.name.startswith("*") or (paths is None and (listener is None or listener["hostname"] != host.name or not host.name)):
            return {}
        is_plain = paths and not paths[True] and listener and listener["valid"] and listener["protocol"] in ("HTTP", "HTTPS")
        if is_plain and not host.name:
            listeners = table.frontends[host.frontend]["listeners"]
            is_plain = not self._wildcards[host.frontend] and not any(each["hostname"].startswith("*") for each in listeners)
        return {(HOSTS, _key(host)): _key(host) if is_plain else LUA}

    def _compiled(self, location: Location, rule: Rule) -> dict[str, Any]:
        given: Any = rule
        about: dict[str, Any] = {"route": rule["route"], "path": rule["path"], "conditions": rule.get("conditions") or None}
        about["length"] = regex_length(rule["path"]) if location.path == REGEX else None
        found: dict[str, Any] = self._with_slots(location, {"backends": given["backends"], "actions": given.get("actions", {})})
        if auth := found["actions"].get("basicAuth"):
            auth["lists"] = {
                user: self._user_list(location, user, hashed) for user, hashed in auth["users"].items() if _needs_crypt(hashed)
            }
        return about | found

    def _with_slots(self, location: Location, value: Any) -> Any:
        """Return a copy with the name of its slot in the place of each target."""
        if isinstance(value, list):
            return [self._with_slots(location, each) for each in value]
        if not isinstance(value, dict):
            return value
        if not isinstance(target := value.get("target"), dict):
            return {name: self._with_slots(location, each) for name, each in value.items()}
        found = self._with_slots(location, {name: each for name, each in value.items() if name != "target"})
        if target["protocol"] != "udp":
            key, found["slot"] = self._slots.acquire(value["target"])
            self._targets.setdefault(location, []).append(key)
        return found

    def _user_list(self, location: Location, user: str, hashed: str) -> str:
        name = digest(f"{user}:{hashed}")
        self._passwords.setdefault(location, {})[name] = user, hashed
        self.need_reload |= name not in self._user_lists
        return name


def _needs_crypt(hashed: str) -> bool:
    return not hashed.startswith(("{SHA}", "$apr1$"))


def _key(host: Host) -> str:
    return f"{word(host.name)}|{frontend_id(host.frontend)}"


def _shortcut(rule: Rule, compiled: dict[str, Any]) -> str:
    backends = compiled["backends"]
    only_forwards = len(backends) == 1 and backends[0].keys() == {"weight", "slot"} and not (compiled["conditions"] or compiled["actions"])
    return f"{backends[0]['slot']}|{word(rule['route'])}" if only_forwards else LUA


def _chunked(key: str, value: str) -> Entries:
    """The chunks come before the entry that names them, and are deleted after it."""
    if len(value) <= CHUNK:
        return {(RULES, key): value}
    name, starts = f"@{digest(key + value)}", range(0, len(value), CHUNK)
    chunks = {(RULES, f"{name}.{number}"): value[start : start + CHUNK] for number, start in enumerate(starts, 1)}
    return chunks | {(RULES, key): f"{name}.{len(starts)}"}
