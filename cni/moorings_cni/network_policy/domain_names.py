"""The addresses that pods of this node have resolved for the `domainNames` of their policies.

An address admits new connections until its TTL and a grace period have passed, and open ones until they end. Each answer is
appended to a file before it takes effect, so that a restart of the agent cuts nothing. Source: network-policy-api's NPEP-133.
"""

import json
import math
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import closing, suppress
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple

from moorings_core.base.log import get_logger
from moorings_core.kernel.conntrack import Conntrack

from .cluster_compiler import Names, Pair

log = get_logger(__name__)
VERSION = 1
GRACE = 30.0
"""Seconds beyond the TTL: clients keep addresses for longer than they should, Java's for 30 s by default"""
MAX_PER_POD = 4096
"""Pairs of a name and an address; the least recently resolved one makes room"""


class Resolution(NamedTuple):
    """A pod, by its address and UID, got an address for a name. until: by `time.monotonic`, which all processes of a boot share."""

    pod: str
    uid: str
    name: str
    address: str
    until: float


class DomainNames:
    """publish: called with all names of a pair whenever they change. path: the file, in a directory that a reboot empties."""

    def __init__(self, publish: Callable[[Pair, Names], None], path: Path | None = None) -> None:
        self._publish = publish
        self._path = path
        self._by_pod: dict[str, dict[tuple[str, str], Resolution]] = {}
        self._names: dict[Pair, dict[str, bool]] = {}
        self._next_expiry = math.inf
        self._lines = 0

    @property
    def has_file(self) -> bool:
        """Whether this process or an earlier one has created the file."""
        return self._path is not None and self._path.exists()

    def create_file(self) -> None:
        """Leave a sign that pods of this node have rules with domain names."""
        self._save((), "a")

    def names_of(self, pod: str, address: str) -> frozenset[str]:
        """Return the names by which a pod may open a connection to an address."""
        return frozenset(name for name, is_fresh in self._names.get((pod, address), {}).items() if is_fresh)

    def restore(self, uids: Mapping[str, str]) -> None:
        """Read the file. uids: of the pods of this node, by address."""
        for line in self._path.read_text(errors="replace").splitlines() if self._path and self.has_file else ():
            with suppress(ValueError, TypeError):  # a crash can cut the last line
                version, *fields = json.loads(line)
                if version == VERSION and uids.get((resolution := Resolution(*fields)).pod) == resolution.uid:
                    self._store(resolution)
        self.expire()
        self._rewrite()

    def add(self, resolutions: Collection[Resolution]) -> None:
        """Admit addresses."""
        self._save(resolutions, "a")
        for resolution in resolutions:
            self._store(resolution)
        self._lines += len(resolutions)
        if self._lines > MAX_PER_POD + 2 * sum(map(len, self._by_pod.values())):
            self._rewrite()

    def forget(self, pod: str) -> None:
        """Drop what a pod's address has resolved."""
        for resolution in list(self._by_pod.get(pod, {}).values()):
            self._remove(resolution)

    def expire(self) -> None:
        """Stop admitting new connections to addresses whose time has passed."""
        now = time.monotonic()
        if now < self._next_expiry:
            return
        self._next_expiry = min((resolution.until for resolution in self._all() if resolution.until > now), default=math.inf)
        for resolution in self.expired():
            self._set(resolution, is_fresh=False)

    def expired(self) -> list[Resolution]:
        """Return what is kept only for open connections."""
        now = time.monotonic()
        return [resolution for resolution in self._all() if resolution.until <= now]

    def remove_unused(self, expired: Iterable[Resolution], connected: Collection[Pair]) -> None:
        """Drop those of `expired` that have no connection and were not resolved again."""
        for resolution in expired:
            is_current = self._by_pod.get(resolution.pod, {}).get((resolution.name, resolution.address)) == resolution
            if is_current and (resolution.pod, resolution.address) not in connected:
                self._remove(resolution)

    def _all(self) -> list[Resolution]:
        return [resolution for resolutions in self._by_pod.values() for resolution in resolutions.values()]

    def _store(self, resolution: Resolution) -> None:
        mine = self._by_pod.setdefault(resolution.pod, {})
        earlier = mine.pop((resolution.name, resolution.address), resolution)
        mine[resolution.name, resolution.address] = resolution._replace(until=max(earlier.until, resolution.until))
        self._next_expiry = min(self._next_expiry, resolution.until)
        self._set(resolution, is_fresh=True)
        if len(mine) > MAX_PER_POD:
            self._remove(next(iter(mine.values())))

    def _set(self, resolution: Resolution, *, is_fresh: bool) -> None:
        pair = (resolution.pod, resolution.address)
        names = self._names.setdefault(pair, {})
        if names.get(resolution.name) != is_fresh:
            names[resolution.name] = is_fresh
            self._publish(pair, names)

    def _remove(self, resolution: Resolution) -> None:
        pair = (resolution.pod, resolution.address)
        del self._by_pod[resolution.pod][resolution.name, resolution.address]
        del self._names[pair][resolution.name]
        self._publish(pair, self._names[pair])
        if not self._names[pair]:
            del self._names[pair]
        if not self._by_pod[resolution.pod]:
            del self._by_pod[resolution.pod]

    def _rewrite(self) -> None:
        resolutions = self._all()
        self._lines = len(resolutions)
        if self.has_file:
            self._save(resolutions, "w")

    def _save(self, resolutions: Iterable[Resolution], mode: str) -> None:
        if not self._path:
            return
        target = self._path if mode == "a" else self._path.with_suffix(".new")
        try:
            with target.open(mode) as file:
                file.writelines(f"{json.dumps([VERSION, *resolution])}\n" for resolution in resolutions)
            target.replace(self._path)
        except OSError as error:
            log.warning("saving resolved addresses failed, a restart will forget them", error=str(error))


def connected_pairs(pods: Iterable[str]) -> set[Pair]:
    """Return the addresses to which pods have open connections, after translation. Blocks. Raises OSError."""
    with closing(Conntrack()) as conntrack:
        return {(pod, str(ip_address(flow.reply.source))) for pod in pods for flow in conntrack.flows_of(pod) if not flow.closed}
