"""The certificates of frontends as HAProxy's crt-lists. Pure; methods return the commands that change the running process.

Loading a key takes milliseconds, so hosts with the same certificate share lines. A line can't be changed: it is added under a new file
name before the old one is deleted. The first line is the default, which can only be replaced. Source: management.txt, "add ssl crt-list"
"""

from __future__ import annotations

import zlib
from collections.abc import Collection, Iterator
from typing import NamedTuple

from moorings_gateway.routing_table import Host, RoutingTable

from .encoding import digest, frontend_id, word

BUCKETS = 16
"""Lines for one certificate at most, so that each stays short"""
OWN_NAMES = ""
"""In place of host names: the certificate is served for the names that it has"""


class _Line(NamedTuple):
    frontend: str
    pem: str
    bucket: int


class Certificates:
    """The crt-lists of all frontends."""

    def __init__(self, table: RoutingTable, hosts: Collection[Host]) -> None:
        self._lines: dict[_Line, set[str]] = {}
        self._of_host: dict[Host, set[_Line]] = {}
        self._defaults: dict[str, str] = {}
        self._take_in(table, hosts, {})

    def follow(self, table: RoutingTable, hosts: Collection[Host]) -> list[str]:
        """Take in the certificates of some server names."""
        before: dict[_Line, frozenset[str]] = {}
        commands = self._take_in(table, hosts, before)
        changed = [line for line, names in before.items() if names != self._lines.get(line, set())]
        commands += [each for line in changed if line in self._lines for each in _add(line, self._lines[line])]
        return commands + [each for line in changed if before[line] for each in _delete(line, before[line])]

    def files(self) -> dict[str, str]:
        """Return the crt-lists and their certificates, by file name."""
        files = {_default_file(frontend): pem for frontend, pem in self._defaults.items()}
        lists = {frontend: [f"{_default_file(frontend)} !*\n"] for frontend in self._defaults}
        for line, names in sorted(self._lines.items(), key=lambda item: item[0]):
            files[_file(line, names)] = line.pem
            lists.get(line.frontend, []).append(f"{_text(line, names)}\n")
        return files | {list_file(frontend): "".join(lines) for frontend, lines in lists.items()}

    def _take_in(self, table: RoutingTable, hosts: Collection[Host], before: dict[_Line, frozenset[str]]) -> list[str]:
        """Return the commands that replace defaults, and note in `before` the names that the touched lines had."""
        commands: list[str] = []
        for host in hosts:
            pems = table.certificates(host)
            if not host.name:
                commands += self._default(host.frontend, pems[0] if pems else "")
            self._move(host, {_Line(host.frontend, pem, _bucket(host.name)) for pem in pems[not host.name :]}, before)
        return commands

    def _default(self, frontend: str, pem: str) -> list[str]:
        old = self._defaults.pop(frontend, "")
        if pem:
            self._defaults[frontend] = pem
        return _load(_default_file(frontend), pem) if old and pem and old != pem else []

    def _move(self, host: Host, lines: set[_Line], before: dict[_Line, frozenset[str]]) -> None:
        for line in self._of_host.pop(host, set()) ^ lines:
            names = self._lines.setdefault(line, set())
            if line not in before:
                before[line] = frozenset(names)
            names ^= {host.name}
            if not names:
                del self._lines[line]
        if lines:
            self._of_host[host] = lines


def list_file(frontend: str) -> str:
    """Return the name of a frontend's crt-list."""
    return f"tls/{frontend_id(frontend)}.list"


def _bucket(name: str) -> int:
    return BUCKETS if name == OWN_NAMES else zlib.crc32(name.encode()) % BUCKETS


def _default_file(frontend: str) -> str:
    return f"tls/{frontend_id(frontend)}.pem"


def _file(line: _Line, names: Collection[str]) -> str:
    return f"tls/{digest(' '.join((line.frontend, line.pem, *sorted(names))))}.pem"


def _text(line: _Line, names: Collection[str]) -> str:
    return " ".join((_file(line, names), *map(word, sorted(names)))).rstrip()


def _load(file: str, pem: str) -> list[str]:
    return [f"set ssl cert {file} <<\n{pem}", f"commit ssl cert {file}"]


def _add(line: _Line, names: Collection[str]) -> Iterator[str]:
    yield f"new ssl cert {_file(line, names)}"
    yield from _load(_file(line, names), line.pem)
    yield f"add ssl crt-list {list_file(line.frontend)} <<\n{_text(line, names)}\n"


def _delete(line: _Line, names: Collection[str]) -> Iterator[str]:
    yield f"del ssl crt-list {list_file(line.frontend)} {_file(line, names)}"
    yield f"del ssl cert {_file(line, names)}"
