"""The certificates of frontends as HAProxy's crt-lists. Pure; methods return the commands that change the running process.

Loading a key takes milliseconds, so hosts with the same certificate share lines. A line can't be changed: it is added under a new file
name before the old one is deleted. The first line is the default, which can only be replaced. Source: management.txt, "add ssl crt-list"
"""

import base64
import zlib
from collections.abc import Collection, Iterator
from typing import NamedTuple

from moorings_gateway.routing_table import Host, RoutingTable

from .encoding import digest, frontend_id, word

BUCKETS = 16
"""Groups of the exact names of one certificate, so that a change rewrites few of them"""
MAX_NAMES = 100
"""Of one line. HAProxy does not start if a line has over 2,048 words or 64 KiB"""
MAX_EXCLUSIONS = 2000
MAX_EXCLUSION_BYTES = 60_000
RSA_ENCRYPTION = bytes.fromhex("06092a864886f70d010101")
"""The algorithm's identifier, near the start of a PKCS #8 key"""
OWN_NAMES = ""
"""In place of host names: the certificate is served for the names that it has"""


class _Line(NamedTuple):
    frontend: str
    pem: str
    bucket: str


class Certificates:
    """The crt-lists of all frontends."""

    def __init__(self, table: RoutingTable, hosts: Collection[Host]) -> None:
        self._lines: dict[_Line, set[str]] = {}
        self._of_host: dict[Host, set[_Line]] = {}
        self._defaults: dict[str, str] = {}
        self._rsa_hosts: dict[Host, set[str]] = {}
        """The names that have only RSA certificates, by the wildcard that matches them"""
        self._take_in(table, hosts, {})

    def follow(self, table: RoutingTable, hosts: Collection[Host]) -> list[str]:
        """Take in the certificates of some server names."""
        before: dict[_Line, frozenset[str]] = {}
        commands = self._take_in(table, hosts, before)
        changed = [line for line, names in before.items() if names != self._lines.get(line, set())]
        old = {(line, piece) for line in changed for piece in _pieces(line, before[line])}
        new = {(line, piece) for line in changed for piece in _pieces(line, self._lines.get(line, ()))}
        commands += [command for line, piece in new - old for command in _add(line, piece)]
        return commands + [command for line, piece in old - new for command in _delete(line, piece)]

    def files(self) -> dict[str, str]:
        """Return the crt-lists and their certificates, by file name."""
        files = {_default_file(frontend): pem for frontend, pem in self._defaults.items()}
        lists = {frontend: [f"{_default_file(frontend)} !*\n"] for frontend in self._defaults}
        for line, names in sorted(self._lines.items(), key=lambda item: item[0]):
            for piece in _pieces(line, names):
                files[_file(line, piece)] = line.pem
                lists.get(line.frontend, []).append(f"{_text(line, piece)}\n")
        return files | {list_file(frontend): "".join(lines) for frontend, lines in lists.items()}

    def _take_in(self, table: RoutingTable, hosts: Collection[Host], before: dict[_Line, frozenset[str]]) -> list[str]:
        """Return the commands that replace defaults, and note in `before` the names that the touched lines had."""
        commands: list[str] = []
        for host in hosts:
            pems = table.certificates(host)
            if not host.name:
                commands += self._default(host.frontend, pems[0] if pems else "")
            self._move(host, {_Line(host.frontend, pem, _bucket(host.name)) for pem in pems[not host.name :]}, before)
            self._note_key_type(host, pems)
        for wildcard in set(map(_wildcard, hosts)):
            self._exclude(wildcard, before)
        return commands

    def _note_key_type(self, host: Host, pems: list[str]) -> None:
        wildcard = _wildcard(host)
        names = self._rsa_hosts.pop(wildcard, set())
        names.discard(host.name)
        if host != wildcard and pems and all(map(_is_rsa, pems)):
            names.add(host.name)
        if names:
            self._rsa_hosts[wildcard] = names

    def _exclude(self, wildcard: Host, before: dict[_Line, frozenset[str]]) -> None:
        """HAProxy prefers a wildcard's ECDSA certificate to a host's own RSA one, unless the wildcard's line excludes the host."""
        for line in self._of_host.get(wildcard, ()):
            if not _is_rsa(line.pem):
                before.setdefault(line, frozenset(self._lines[line]))
                self._lines[line] = {wildcard.name, *_exclusions(self._rsa_hosts.get(wildcard, ()))}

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
            if not names or (line.bucket == host.name and line not in lines):
                del self._lines[line]
        if lines:
            self._of_host[host] = lines


def list_file(frontend: str) -> str:
    """Return the name of a frontend's crt-list."""
    return f"tls/{frontend_id(frontend)}.list"


def _bucket(name: str) -> str:
    """A wildcard has a line of its own, for its exclusions."""
    return name if name == OWN_NAMES or name.startswith("*") else f"#{zlib.crc32(name.encode()) % BUCKETS}"


def _wildcard(host: Host) -> Host:
    return Host(host.frontend, f"*.{host.name.partition('.')[2]}")


def _is_rsa(pem: str) -> bool:
    return RSA_ENCRYPTION in base64.b64decode(pem.partition("BEGIN PRIVATE KEY-----\n")[2][:32])


def _exclusions(names: Collection[str]) -> Iterator[str]:
    size = 0
    for name in sorted(names, key=lambda name: (len(name), name))[:MAX_EXCLUSIONS]:
        size += len(name) + len(" !")
        if size <= MAX_EXCLUSION_BYTES:
            yield f"!{name}"


def _pieces(line: _Line, names: Collection[str]) -> list[tuple[str, ...]]:
    ordered = tuple(sorted(names))
    size = MAX_EXCLUSIONS + 1 if line.bucket.startswith("*") else MAX_NAMES
    return [ordered[start : start + size] for start in range(0, len(ordered), size)]


def _default_file(frontend: str) -> str:
    return f"tls/{frontend_id(frontend)}.pem"


def _file(line: _Line, names: Collection[str]) -> str:
    return f"tls/{digest(' '.join((line.frontend, line.pem, *sorted(names))))}.pem"


def _text(line: _Line, names: Collection[str]) -> str:
    filters = (f"!{word(name[1:])}" if name.startswith("!") else word(name) for name in names)
    return " ".join((_file(line, names), *filters)).rstrip()


def _load(file: str, pem: str) -> list[str]:
    return [f"set ssl cert {file} <<\n{pem}", f"commit ssl cert {file}"]


def _add(line: _Line, names: Collection[str]) -> Iterator[str]:
    yield f"new ssl cert {_file(line, names)}"
    yield from _load(_file(line, names), line.pem)
    yield f"add ssl crt-list {list_file(line.frontend)} <<\n{_text(line, names)}\n"


def _delete(line: _Line, names: Collection[str]) -> Iterator[str]:
    yield f"del ssl crt-list {list_file(line.frontend)} {_file(line, names)}"
    yield f"del ssl cert {_file(line, names)}"
