"""The routing table as entries of HAProxy's maps. Pure; methods return the commands that change the running process.

hosts.map   HOST|FRONTEND        ENTRY where one rule has all paths; "@" or "~", and HOST|FRONTEND, where paths.map decides
paths.map   @HOST|FRONTEND+PATH  by longest prefix: the ENTRY of the first rule
            ~HOST|FRONTEND+PATH  the same for a host with regular expressions: see `prefix_expressions`
rules.map   HOST|FRONTEND+PATH   the rules with the ids of their slots, for Lua; and under "@"+FRONTEND its listeners

An ENTRY is one of `native_entries`, which may refer to ranges.map and origins.map, or "-", which leaves the request to Lua.
"""

from collections import Counter
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any

from moorings_gateway.matching import REGEX, regex_length
from moorings_gateway.model import Actions, Frontend, Rule, is_guarded
from moorings_gateway.password_costs import MAX_NAMESPACE_COST, MAX_NODE_COST, cost_of
from moorings_gateway.patterns import literal_prefix
from moorings_gateway.routing_table import Host, Location, RoutingTable

from .encoding import digest, frontend_id, lua, word
from .native_entries import LUA, ORIGINS, RANGES, Entries, Entry, Site, entry_of, needs_usual_path
from .prefix_expressions import MAX_RULES, Candidate, candidates, values_by_key
from .slot_kinds import kind_of
from .slots import Slots

HOSTS = "hosts.map"
PATHS = "paths.map"
RULES = "rules.map"
NAMES = (HOSTS, PATHS, RULES, RANGES, ORIGINS)
AUTH_MILLISECONDS = 60_000
"""How long an authentication service may take: nginx's default proxy_read_timeout"""
CHUNK = 8000
"""A command, and a line of a map's file, has to fit a buffer; a longer value is stored in chunks"""


class SharedLists:
    """The lists of ranges and origins, each in the maps once for as long as a location uses it. Pure.

    A list never changes, because its id is a digest. A rule so moves from one complete list to another.
    """

    def __init__(self) -> None:
        self.by_id: dict[str, Entries] = {}
        self._of_location: dict[Location, list[str]] = {}
        self._users = Counter[str]()
        self._new: list[str] = []
        self._released: set[str] = set()

    def use(self, location: Location, lists: Mapping[str, Entries]) -> None:
        """Replace the lists of a location."""
        before = self._of_location.pop(location, [])
        self._users.subtract(before)
        self._released.update(before)
        if lists:
            self._of_location[location] = list(lists)
            self._users.update(lists.keys())
            self._new += [name for name in lists if name not in self.by_id]
            self.by_id.update(lists)

    def take_commands(self) -> tuple[list[str], list[str]]:
        """Return the commands that precede the changes of rules, and those that follow them."""
        additions = [f"add map {file} {key} {value}" for name in self._new for (file, key), value in self.by_id[name].items()]
        deletions = []
        for name in self._released:
            if not self._users[name]:
                del self._users[name]
                deletions += [f"del map {file} {key}" for file, key in reversed(self.by_id.pop(name))]
        self._new, self._released = [], set()
        return additions, deletions


class UserLists:
    """HAProxy's userlists, for passwords that only crypt(3) can check, within a budget for each namespace and for the node. Pure.

    The lists of one process. by_name: the user and hash of each. refused: namespaces with a password file over the budget.
    """

    def __init__(self) -> None:
        self.by_name: dict[str, tuple[str, str]] = {}
        self.refused: set[str] = set()
        self._costs = Counter[str]()

    def admit(self, namespace: str, users: Mapping[str, str]) -> dict[str, str] | None:
        """Add the users of a password file, and return the names of their lists by user; None if they exceed the budget."""
        names = {user: digest(f"{user}:{hashed}") for user, hashed in users.items() if cost_of(hashed)}
        additions = {name: (user, users[user]) for user, name in names.items() if name not in self.by_name}
        cost = sum(cost_of(hashed) for _, hashed in additions.values())
        if self._costs[namespace] + cost > MAX_NAMESPACE_COST or self._costs.total() + cost > MAX_NODE_COST:
            self.refused.add(namespace)
            return None
        self._costs[namespace] += cost
        self.by_name |= additions
        return names


class Maps:
    """The entries of all maps, by the location, host or frontend that they come from."""

    def __init__(self, slots: Slots, table: RoutingTable, locations: Collection[Location]) -> None:
        """Begin with a table's frontends and locations. Those are sorted, because slots are numbered as they are acquired."""
        self._slots = slots
        self._targets: dict[Location, list[str]] = {}
        self._paths: dict[Host, set[str]] = {}
        self._encoded = Counter[Host]()
        """How many paths of a host are percent-encoded, which only Lua can match"""
        self._expressions: dict[Host, list[Candidate]] = {}
        self._lists = SharedLists()
        self._wildcards: Counter[str] = Counter()
        self.user_lists = UserLists()
        self._with_passwords: set[Location] = set()
        self.need_reload = False
        self._entries: dict[Hashable, Entries] = {name: _frontend(each) for name, each in table.frontends.items()}
        for location in sorted(locations):
            self._store(location, self._location(table, location))
        listeners = (Host(name, each["hostname"]) for name, frontend in table.frontends.items() for each in frontend["listeners"])
        for host in _hosts(locations).union(listeners):
            self._store(host, self._host(table, host))
        self._lists.take_commands()
        self.need_reload = False

    def follow(self, table: RoutingTable, locations: Collection[Location]) -> list[str]:
        """Take in changes of locations."""
        commands = [command for location in locations for command in self._set(location, self._location(table, location))]
        commands += [command for host in _hosts(locations) for command in self._set(host, self._host(table, host))]
        additions, deletions = self._lists.take_commands()
        return [*additions, *commands, *deletions]

    def files(self) -> dict[str, str]:
        """Return the text of each map."""
        lines: dict[str, list[str]] = {name: [] for name in NAMES}
        for entries in (*self._entries.values(), *self._lists.by_id.values()):
            for (name, key), value in entries.items():
                lines[name].append(f"{key} {value}\n")
        return {name: "".join(sorted(found)) for name, found in lines.items()}

    def _store(self, origin: Hashable, entries: Entries) -> Entries:
        old = self._entries.pop(origin, {})
        if entries:
            self._entries[origin] = entries
        return old

    def _set(self, origin: Hashable, entries: Entries) -> Iterator[str]:
        old = self._store(origin, entries)
        for (name, key), value in entries.items():
            if old.get((name, key)) != value:
                yield f"{'set' if (name, key) in old else 'add'} map {name} {key} {value}"
        yield from (f"del map {name} {key}" for name, key in reversed(old) if (name, key) not in entries)

    def _location(self, table: RoutingTable, location: Location) -> Entries:
        rules, before = table.rules(location), self._targets.pop(location, [])
        self._count(location, bool(rules) - (location in self._entries))
        if location in self._with_passwords:
            self._with_passwords.remove(location)
            self.need_reload |= bool(self.user_lists.refused)  # only a new process gets back the budget of removed users
        compiled = [self._compiled(location, rule) for rule in rules]
        self._slots.release(before)
        native = self._native(table, location, zip(rules, compiled, strict=True))
        self._lists.use(location, {name: entries for candidate in native for name, entries in candidate.entry.lists.items()})
        if location.path == REGEX:
            self._expressions.pop(location.host, None)
        if not rules:
            return {}
        key = _key(location.host) + location.path
        entries = _chunked(key, lua(compiled))
        if location.path != REGEX:
            return entries | {(PATHS, f"@{key}"): native[0].entry.value}
        self._expressions[location.host] = native
        return entries

    def _native(self, table: RoutingTable, location: Location, rules: Iterable[tuple[Rule, dict[str, Any]]]) -> list[Candidate]:
        """Return the entry of a location's first rule, or those of its regular expressions."""
        found: list[Candidate] = []
        for number, (rule, compiled) in enumerate(rules):
            listener = table.listener(location.host)
            if listener is None or location.host.name.startswith("*") or number == MAX_RULES:
                return [*found, Candidate("/", Entry())]
            site = Site(listener["protocol"].lower(), location.host.name, table.frontends[location.host.frontend]["port"])
            entry_for = partial(entry_of, rule, self._only_slot(compiled["backends"]), site)
            if location.path != REGEX:
                return [Candidate(location.path, entry_for())]
            found += candidates(rule["path"], entry_for)
        return found

    def _count(self, location: Location, more: int) -> None:
        host, known = location.host, location.host in self._paths
        paths = self._paths.setdefault(host, set())
        if more:
            paths ^= {location.path}
        if "%" in location.path:
            self._encoded[host] += more
        if not paths:
            del self._paths[host], self._encoded[host]
        if host.name.startswith("*"):
            self._wildcards[host.frontend] += (host in self._paths) - known

    def _host(self, table: RoutingTable, host: Host) -> Entries:
        """A request for a host without an entry takes that of "", which is there unless a wildcard could match better."""
        listener, paths = table.listener(host), self._paths.get(host)
        if host.name.startswith("*") or (paths is None and (listener is None or listener["hostname"] != host.name or not host.name)):
            return {}
        is_plain = paths and not self._encoded[host] and listener and listener["valid"] and listener["protocol"] in ("HTTP", "HTTPS")
        if is_plain and not host.name:
            listeners = table.frontends[host.frontend]["listeners"]
            is_plain = not self._wildcards[host.frontend] and not any(each["hostname"].startswith("*") for each in listeners)
        return self._plain_host(host) if is_plain else {(HOSTS, _key(host)): LUA}

    def _plain_host(self, host: Host) -> Entries:
        key, paths = _key(host), self._paths[host]
        root = self._entries.get(Location(host, "/"), {}).get((PATHS, f"@{key}/"), LUA)
        if REGEX not in paths:
            is_whole = len(paths) == 1 and root != LUA and not needs_usual_path(root)
            return {(HOSTS, key): root if is_whole else f"@{key}"}
        if len(paths) > MAX_RULES:
            return {(HOSTS, key): LUA}
        values = values_by_key(self._expressions[host], paths - {REGEX, "/"}, root)
        return {(PATHS, f"~{key}{path}"): value for path, value in values.items()} | {(HOSTS, key): f"~{key}"}

    def _compiled(self, location: Location, rule: Rule) -> dict[str, Any]:
        about: dict[str, Any] = {"route": rule["route"], "path": rule["path"], "conditions": rule.get("conditions") or None}
        about["length"] = regex_length(rule["path"]) if location.path == REGEX else None
        actions = rule.get("actions", {})
        about["backends"] = [self._with_slots(location, each, {**actions, **each.get("actions", {})}) for each in rule["backends"]]
        about["actions"] = self._with_slots(location, {**actions, "externalAuth": None} if "externalAuth" in actions else actions, {})
        if external := actions.get("externalAuth"):
            timeout: Actions = {"timeout": AUTH_MILLISECONDS}
            about["actions"]["externalAuth"] = self._with_slots(location, {**external, **timeout}, timeout)
        if is_guarded(actions):
            about["guardedPrefix"] = literal_prefix(rule["path"]) if location.path == REGEX else ""
        if auth := about["actions"].get("basicAuth"):
            auth["lists"] = self._user_lists(location, rule["route"].split("/")[1], auth["users"])
            if auth["lists"] is None:
                about["actions"] = {"status": 503}
        return about

    def _with_slots(self, location: Location, value: Any, actions: Actions) -> Any:
        """Return a copy with the id of its slot in the place of each target. actions: of the requests to the value's own target."""
        if isinstance(value, list):
            return [self._with_slots(location, each, {}) for each in value]
        if not isinstance(value, dict):
            return value
        if not isinstance(target := value.get("target"), dict):
            return {name: self._with_slots(location, each, {}) for name, each in value.items()}
        found = self._with_slots(location, {name: each for name, each in value.items() if name != "target"}, {})
        if target["protocol"] != "udp":
            found["slot"] = self._slots.acquire(value["target"], kind_of(value["target"], actions))
            self._targets.setdefault(location, []).append(found["slot"])
        return found

    def _user_lists(self, location: Location, namespace: str, users: dict[str, str]) -> dict[str, str] | None:
        count = len(self.user_lists.by_name)
        names = self.user_lists.admit(namespace, users)
        self.need_reload |= names is None or len(self.user_lists.by_name) > count
        if names != {}:
            self._with_passwords.add(location)
        return names

    def _only_slot(self, backends: list[dict[str, Any]]) -> str | None:
        is_plain = len(backends) == 1 and backends[0].keys() == {"weight", "slot"}
        return self._slots.by_id[backends[0]["slot"]].name if is_plain else None


def _hosts(locations: Collection[Location]) -> set[Host]:
    """Return the hosts whose entries depend on some locations."""
    return {each for location in locations for each in (location.host, Host(location.host.frontend, ""))}


def _frontend(frontend: Frontend) -> Entries:
    listeners = {each["hostname"]: each for each in frontend["listeners"]}
    about = {"port": frontend["port"], "ingress": frontend.get("ingress"), "listeners": listeners}
    return _chunked(f"@{frontend_id(frontend['name'])}", lua(about))


def _key(host: Host) -> str:
    return f"{word(host.name)}|{frontend_id(host.frontend)}"


def _chunked(key: str, value: str) -> Entries:
    """The chunks come before the entry that names them, and are deleted after it."""
    if len(value) <= CHUNK:
        return {(RULES, key): value}
    name, starts = f"@{digest(key + value)}", range(0, len(value), CHUNK)
    chunks = {(RULES, f"{name}.{number}"): value[start : start + CHUNK] for number, start in enumerate(starts, 1)}
    return chunks | {(RULES, key): f"{name}.{len(starts)}"}
