"""Puts the datagrams of heartbeats together into what each node claims. Only parts whose bytes have changed are read. Pure."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from .heartbeat import Heartbeat, claims_of


class Heard(NamedTuple):
    """claims: all of a sender's, one mapping for its whole run. changed: the addresses that this datagram has changed in it."""

    claims: Mapping[str, int]
    changed: Collection[str]


class _Sender:
    """What a node has said last."""

    def __init__(self, run: int) -> None:
        self.run = run
        self._counts: dict[int, int] = {}
        self._parts: list[bytes] = []
        self._pending: dict[int, bytes] = {}
        """Parts wait for the last one, so that an address that moves between two does not look given up"""
        self._terms: dict[str, dict[int, int]] = {}
        """By address and part: after a lost datagram an address may be in two"""
        self._claims: dict[str, int] = {}

    def take(self, beat: Heartbeat) -> Heard | None:
        if beat.count <= self._counts.get(beat.part, -1):
            return None
        self._counts[beat.part], self._pending[beat.part] = beat.count, beat.entries
        return Heard(self._claims, self._apply(beat.parts) if beat.part == beat.parts - 1 else ())

    def _apply(self, parts: int) -> set[str]:
        self._parts += [b""] * (parts - len(self._parts))
        pending = {part: entries for part, entries in self._pending.items() if part < parts}
        pending |= dict.fromkeys(range(parts, len(self._parts)), b"")
        changed = {address for part, entries in pending.items() if entries != self._parts[part] for address in self._replace(part, entries)}
        self._pending.clear()
        del self._parts[parts:]
        return changed

    def _replace(self, part: int, entries: bytes) -> set[str]:
        old, new = claims_of(self._parts[part]), claims_of(entries)
        self._parts[part] = entries
        changed = {address for address, _ in old.items() ^ new.items()}
        for address in changed:
            self._set(address, part, new.get(address))
        return changed

    def _set(self, address: str, part: int, term: int | None) -> None:
        terms = self._terms.setdefault(address, {})
        if term is None:
            del terms[part]
        else:
            terms[part] = term
        if terms:
            self._claims[address] = max(terms.values())
        else:
            del self._claims[address], self._terms[address]


class Listener:
    """The claims of all other nodes."""

    def __init__(self) -> None:
        self._senders: dict[str, _Sender] = {}

    def take(self, beat: Heartbeat) -> Heard | None:
        """Take a datagram in; return None for one that is repeated."""
        sender = self._senders.get(beat.node)
        if sender is None or sender.run != beat.run:
            sender = self._senders[beat.node] = _Sender(beat.run)
        return sender.take(beat)
