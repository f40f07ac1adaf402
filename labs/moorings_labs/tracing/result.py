"""The result of a trace, and its text."""

from dataclasses import dataclass
from itertools import groupby
from typing import Literal

from moorings_core.base.terminal.output import aligned, printable

Outcome = Literal["reached", "refused", "dropped"]
Cause = Literal[
    "policy", "fault", "firewall", "no-endpoints", "service", "closed-port", "mtu", "no-route", "no-neighbour", "link-down", "loss", "ttl",
    "kernel", "left-lab", "unknown",
]  # fmt: skip


@dataclass(frozen=True, slots=True)
class Drop:
    """Where a packet ended, and why. names: the NetworkPolicies, faults, Service, link or table that the cause refers to."""

    device: str
    cause: Cause
    reason: str
    names: tuple[str, ...] = ()
    is_reply: bool = False

    def __str__(self) -> str:
        return f"at {self.device}{', on the way back' if self.is_reply else ''}: {self.reason}"


@dataclass(frozen=True, slots=True)
class Hop:
    """One pass through a device or pod. Addresses and size are those last seen there; a tunnel counts in the size only."""

    device: str
    milliseconds: float
    interfaces: tuple[str, ...]
    source: str
    destination: str
    size: int
    actions: tuple[str, ...]


@dataclass(frozen=True, slots=True, repr=False)
class Trace:
    """The route and fate of a packet that `Cluster.trace` has sent. It is true if the packet reached its destination.

    Attributes:
        source: Who sent the packet.
        destination: Where it was sent.
        protocol: The packet's protocol.
        outcome: "reached", "refused" or "dropped".
        hops: Each pass of the packet through a device or pod.
        reply_hops: Each pass of the reply.
        drop: Where and why the packet or its reply was stopped, or None.
        notes: Further remarks for the reader.
    """

    source: str
    destination: str
    protocol: str
    outcome: Outcome
    hops: tuple[Hop, ...]
    reply_hops: tuple[Hop, ...]
    drop: Drop | None
    notes: tuple[str, ...]

    @property
    def path(self) -> list[str]:
        """The devices and pods that the packet passed."""
        return [device for device, _ in groupby(hop.device for hop in self.hops)]

    @property
    def reply_path(self) -> list[str]:
        """The devices and pods that the reply passed. The reply may be a reset or an ICMP error."""
        return [device for device, _ in groupby(hop.device for hop in self.reply_hops)]

    def __bool__(self) -> bool:
        return self.outcome == "reached"

    def __repr__(self) -> str:
        return f"<Trace {self.source} -> {self.destination}: {self._verdict()}>"

    def __str__(self) -> str:
        lines = [f"{self.source} -> {self.destination}, {self.protocol}"]
        for title, hops in (("request", self.hops), ("reply", self.reply_hops)):
            times: dict[tuple[str, ...], float] = {}
            for hop in hops:
                times.setdefault((hop.device, " > ".join(hop.interfaces), "; ".join(hop.actions)), hop.milliseconds)
            if times:
                lines.append(title if len(times) == len(hops) else f"{title}, without {len(hops) - len(times)} repeated hops")
                lines += aligned([(f"{milliseconds:9.2f} ms", *row) for row, milliseconds in times.items()])
        lines += [*(f"note: {note}" for note in self.notes), self._verdict()]
        return "\n".join(map(printable, lines))

    def _verdict(self) -> str:
        return f"{self.outcome} {self.drop or ''}".rstrip()
