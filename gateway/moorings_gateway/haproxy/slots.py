"""Slots: HAProxy can't add a backend while it runs, so it starts with spare ones, and each target in use has one. Pure.

A slot's name is its process's own. Its id is the same in all, and slots.map leads from ids to names: a replaced process sends its
subrequests to its successor. Methods return the commands of the runtime API. Source: management.txt, "add server", "del server"
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field

import orjson

from moorings_core.base.addresses import url_host
from moorings_gateway.model import Target
from moorings_gateway.node.endpoint_counts import Address
from moorings_gateway.node.endpoints import Endpoints, Servers
from moorings_gateway.node.sources import Sources

from .encoding import address, digest, word
from .slot_kinds import USUAL, Kind

SLOTS = "slots.map"
POOL = " pool-max-conn -1 pool-purge-delay 1s"
"""Without these, a server that is added to a running HAProxy 2.6 gets a new connection for each request.

The delay is short because a connection that was busy when its server was disabled goes back to the pool, and only ends there.
"""


@dataclass(slots=True)
class Slot:
    """A backend. options: of its servers. leaving: servers that are disabled, and deleted once they have no connections."""

    name: str
    kind: Kind
    target: Target
    options: str
    users: int = 0
    servers: Servers = field(default_factory=Servers)
    leaving: set[str] = field(default_factory=set)


class Slots:
    """The slots of one process. declared: how many of each kind it has."""

    def __init__(self) -> None:
        self.declared, self._made = Counter[Kind](), Counter[Kind]()
        self.by_id: dict[str, Slot] = {}
        self.tls_files: dict[str, str] = {}
        self._by_service: dict[str, set[str]] = {}
        self._free: defaultdict[Kind, deque[str]] = defaultdict(deque)
        self._new: list[str] = []
        self._touched: set[str] = set()
        self._draining: set[str] = set()
        self.sources = Sources()
        self.need_reload = False
        """Whether the process lacks a slot, or a file for TLS to endpoints"""

    def acquire(self, target: Target, kind: Kind) -> str:
        """Count one more use of a target; return the id of its slot."""
        key = digest(kind.name.encode() + orjson.dumps(target, option=orjson.OPT_SORT_KEYS))
        if key not in self.by_id:
            self.by_id[key] = Slot(self._take(kind), kind, target, server_options(target) + POOL)
            self._by_service.setdefault(target["service"], set()).add(key)
            self._new.append(key)
            self.need_reload |= not tls_files(target).keys() <= self.tls_files.keys()
        self.by_id[key].users += 1
        self._touched.add(key)
        return key

    def release(self, ids: Iterable[str]) -> None:
        """Count one use less of slots."""
        for key in ids:
            self.by_id[key].users -= 1
            self._touched.add(key)

    def declare(self, endpoints: Endpoints) -> None:
        """Note that the process starts with the slots acquired so far, their servers and files, and spare slots."""
        self.sources = endpoints.sources
        for slot in self.by_id.values():
            slot.servers.follow(endpoints, slot.target)
            self.tls_files |= tls_files(slot.target)
        for kind in {*USUAL, *self._made}:
            self.declared[kind] = self._made[kind] + max(kind.spare, self._made[kind] // 4)
        self._new, self._touched, self.need_reload = [], set(), False

    def files(self) -> dict[str, str]:
        """Return slots.map and the files for TLS, by their names."""
        return self.tls_files | {SLOTS: "".join(f"{key} {slot.name}\n" for key, slot in self.by_id.items())}

    def follow(self, endpoints: Endpoints, services: Collection[str]) -> tuple[list[str], list[str]]:
        """Return the commands that add slots and servers, and those that disable servers, after changes of uses and of endpoints."""
        added = [f"add map {SLOTS} {key} {self.by_id[key].name}" for key in self._new]
        removed: list[str] = []
        for key in self._touched.union(*(self._by_service.get(each, ()) for each in services)):
            slot = self.by_id[key]
            come, left = slot.servers.follow(endpoints, slot.target if slot.users else None)
            added += [command for endpoint in come for command in self._add(slot, endpoint)]
            gone = [server_name(endpoint) for endpoint in left]
            removed += [f"disable server {slot.name}/{name}" for name in gone]
            slot.leaving.update(gone)
            if slot.leaving or not slot.users:
                self._draining.add(key)
        self._new, self._touched = [], set()
        return added, removed

    def server(self, slot: Slot, endpoint: Address) -> str:
        """Return a server's name, address and options."""
        source = self.sources.towards(endpoint[0])
        binding = f" source {url_host(source)}" if source else ""
        return f"{server_name(endpoint)} {address(endpoint)}{binding}{slot.options}"

    def use_sources(self, sources: Sources) -> None:
        """Bind further servers to these. Changing a server's source takes a reload; one that is leaving may be enabled again."""
        before, self.sources = self.sources, sources
        if sources != before:
            in_use = {ip for slot in self.by_id.values() for ip, _ in slot.servers.addresses}
            self.need_reload |= bool(self.leaving()) or any(sources.towards(ip) != before.towards(ip) for ip in in_use)

    def free_unused(self) -> list[str]:
        """Free the slots that have neither a use nor a server; return the commands for that."""
        drained = {key for key in self._draining if not self.by_id[key].leaving}
        self._draining -= drained
        return [self._drop(key) for key in drained if not self.by_id[key].users]

    def leaving(self) -> list[tuple[Slot, str]]:
        """Return the servers that are yet to be deleted."""
        return [(self.by_id[key], name) for key in self._draining for name in self.by_id[key].leaving]

    def _take(self, kind: Kind) -> str:
        if self._free[kind]:
            return self._free[kind].popleft()
        self._made[kind] += 1
        self.need_reload |= self._made[kind] > self.declared[kind]
        return f"{kind.name}{self._made[kind] - 1}"

    def _drop(self, key: str) -> str:
        slot = self.by_id.pop(key)
        self._free[slot.kind].append(slot.name)
        self._by_service[slot.target["service"]].remove(key)
        if not self._by_service[slot.target["service"]]:
            del self._by_service[slot.target["service"]]
        return f"del map {SLOTS} {key}"

    def _add(self, slot: Slot, endpoint: Address) -> Iterator[str]:
        name = server_name(endpoint)
        if name not in slot.leaving:
            yield f"add server {slot.name}/{self.server(slot, endpoint)}"
        slot.leaving.discard(name)
        yield f"enable server {slot.name}/{name}"


def server_name(endpoint: Address) -> str:
    """Return a server's name, which is the same on all nodes: affinity cookies hold it."""
    return digest(address(endpoint))[:16]


def tls_files(target: Target) -> dict[str, str]:
    """Return the files that a target's servers name, by their names; "@system-ca" is HAProxy's name for the machine's CAs."""
    tls = target.get("tls", {})
    return {_file(text): text for text in (tls.get("ca"), tls.get("certificate")) if text}


def _file(text: str) -> str:
    return "@system-ca" if text == "system" else f"tls/{digest(text)}.{'pem' if 'PRIVATE KEY' in text else 'ca'}"


def server_options(target: Target) -> str:
    """Return what follows the address of a target's servers."""
    if "tls" not in target:
        return " proto h2" if target["protocol"] == "h2" else ""
    tls = target["tls"]
    options = [" ssl alpn", "h2,http/1.1" if target["protocol"] == "h2" else "http/1.1"]
    options += ["verify required ca-file", _file(tls["ca"])] if "ca" in tls else ["verify none"]
    options += [f"sni str({word(tls['hostname'])})"] if "hostname" in tls else []
    return " ".join(options + (["crt", _file(tls["certificate"])] if "certificate" in tls else []))
