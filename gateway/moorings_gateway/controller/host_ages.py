"""Since when each Ingress has had each of its hosts. By creation time alone, an old Ingress could take over any host by adding it.

The times are stored with the fragments, where an Ingress' author can't write.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from datetime import datetime

import orjson

from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, key_of

MAX_RECORDED = 4000
"""Hosts of one Ingress whose times are stored, the oldest first: an object's annotations may have 256 KiB"""


class HostAges:
    """Timestamps by Ingress and digest of the host."""

    def __init__(self) -> None:
        self._since: dict[Key, dict[str, str]] = {}

    def restore(self, ingresses: Iterable[Object], records: Mapping[Key, str], now: datetime) -> None:
        """Take in the stored times. Creation times count if there are none at all, and for a fragment whose record is ""."""
        is_first_start = not any(records.values())
        for ingress in ingresses:
            key = key_of(ingress)
            if is_first_start or records.get(key) == "":
                self._since[key] = dict.fromkeys(_digests(ingress), "")
            else:
                self._since[key] = orjson.loads(records.get(key, "{}"))
            self.observe(key, ingress, now)

    def observe(self, key: Key, ingress: Object | None, now: datetime) -> None:
        """Note the present hosts of an Ingress, or its deletion."""
        before = self._since.pop(key, {})
        if ingress is not None:
            created = ingress["metadata"].get("creationTimestamp", "")
            added = created if ingress["metadata"].get("generation") == 1 else timestamps.stamp(now)
            self._since[key] = {digest: max(created, before.get(digest, added)) for digest in _digests(ingress)}

    def order(self, ingress: Object, host: str) -> list[int | str]:
        """Return the order of an Ingress in conflicts about one of its hosts, in the form of `view.age`."""
        key = key_of(ingress)
        return [self._since[key][_digest(host)], str(key)]

    def record(self, key: Key) -> str:
        """Return what `restore` needs for an Ingress."""
        oldest = sorted(self._since[key].items(), key=lambda item: (item[1], item[0]))[:MAX_RECORDED]
        return orjson.dumps(dict(oldest)).decode()


def _digests(ingress: Object) -> set[str]:
    ruled = [rule.get("host", "") for rule in ingress["spec"].get("rules") or ()] or [""]
    listed = [host for tls in ingress["spec"].get("tls") or () for host in tls.get("hosts") or ()]
    return set(map(_digest, ruled + listed))


def _digest(host: str) -> str:
    return hashlib.sha256(host.encode()).hexdigest()[:20]
