"""Slots: HAProxy can't add a backend while it runs, so it starts with spare ones, and each target in use has one. Pure.

Methods return the commands of the runtime API that do the same to the running process. Source: management.txt, "add server", "del server"
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field

import orjson

from moorings_gateway.model import Target
from moorings_gateway.node.endpoints import Address, Endpoints

from .encoding import address, digest, word

SPARE = {"http": 128, "tcp": 16}
"""At least so many slots of each mode are free after a reload, or a quarter of those in use"""


@dataclass(slots=True)
class Slot:
    """A backend. options: of its servers. leaving: servers that are disabled, and deleted once they have no connections."""

    name: str
    target: Target
    options: str
    users: int = 0
    servers: set[Address] = field(default_factory=set)
    leaving: set[str] = field(default_factory=set)


class Slots:
    """The slots of all targets. declared: how many of each mode the running process has."""

    def __init__(self) -> None:
        self.declared, self._made = Counter[str](), Counter[str]()
        self.by_key: dict[bytes, Slot] = {}
        self._by_service: dict[str, set[bytes]] = {}
        self._free: dict[str, deque[str]] = {mode: deque() for mode in SPARE}
        self._touched: set[bytes] = set()
        self._draining: set[bytes] = set()
        self._loaded: set[str] = set()
        self._lacks_files = False

    @property
    def need_reload(self) -> bool:
        """Whether the running process lacks a slot, or a file for TLS to endpoints."""
        return self._lacks_files or any(self._made[mode] > self.declared[mode] for mode in SPARE)

    def acquire(self, target: Target) -> tuple[bytes, str]:
        """Count one more use of a target; return its key and its slot's name."""
        key = orjson.dumps(target, option=orjson.OPT_SORT_KEYS)
        if key not in self.by_key:
            self.by_key[key] = Slot(self._take("tcp" if target["protocol"] == "tcp" else "http"), target, server_options(target))
            self._by_service.setdefault(target["service"], set()).add(key)
            self._lacks_files |= not tls_files(target).keys() <= self._loaded
        self.by_key[key].users += 1
        self._touched.add(key)
        return key, self.by_key[key].name

    def release(self, keys: Iterable[bytes]) -> None:
        """Count one use less of targets."""
        for key in keys:
            self.by_key[key].users -= 1
            self._touched.add(key)

    def follow(self, endpoints: Endpoints, services: Collection[str]) -> tuple[list[str], list[str]]:
        """Return the commands that add servers, and those that disable servers, after changes of uses and of Services' endpoints."""
        added: list[str] = []
        removed: list[str] = []
        for key in self._touched.union(*(self._by_service.get(each, ()) for each in services)):
            slot = self.by_key[key]
            wanted = endpoints.of(slot.target) if slot.users else set()
            added += [command for endpoint in sorted(wanted - slot.servers) for command in _add(slot, endpoint)]
            gone = [server_name(endpoint) for endpoint in sorted(slot.servers - wanted)]
            removed += [f"disable server {slot.name}/{name}" for name in gone]
            slot.leaving.update(gone)
            slot.servers = wanted
            if slot.leaving or not slot.users:
                self._draining.add(key)
        self._touched.clear()
        return added, removed

    def leaving(self) -> list[tuple[Slot, str]]:
        """Return the servers that are yet to be deleted, and free the slots that have neither a use nor a server."""
        for key in [key for key in self._draining if not self.by_key[key].leaving]:
            self._draining.remove(key)
            if not self.by_key[key].users:
                self._drop(key)
        return [(self.by_key[key], name) for key in self._draining for name in self.by_key[key].leaving]

    def declare(self) -> dict[str, str]:
        """Note that a new process starts with the present servers and spare slots; return the files that it needs for TLS."""
        for key in self._draining:
            self.by_key[key].leaving.clear()
        self.leaving()
        for mode, spare in SPARE.items():
            self.declared[mode] = self._made[mode] + max(spare, self._made[mode] // 4)
        files = {name: text for slot in self.by_key.values() for name, text in tls_files(slot.target).items()}
        self._loaded, self._lacks_files = set(files), False
        return files

    def _take(self, mode: str) -> str:
        if self._free[mode]:
            return self._free[mode].popleft()
        self._made[mode] += 1
        return f"{mode}{self._made[mode] - 1}"

    def _drop(self, key: bytes) -> None:
        slot = self.by_key.pop(key)
        self._free[slot.name.rstrip("0123456789")].append(slot.name)
        self._by_service[slot.target["service"]].remove(key)
        if not self._by_service[slot.target["service"]]:
            del self._by_service[slot.target["service"]]


def _add(slot: Slot, endpoint: Address) -> Iterator[str]:
    name = server_name(endpoint)
    if name not in slot.leaving:
        yield f"add server {slot.name}/{name} {address(endpoint)}{slot.options}"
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
