"""Chooses the replicas that a fault hits, and the side that it cuts them off from. Pure.

Source of the shapes: Jepsen's `jepsen.nemesis` (`bisect`, `split-one`, `bridge`) and `jepsen.nemesis.combined`.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from .processes import FaultError
from .records import Pod

MIN_BRIDGED = 3


@dataclass(frozen=True, slots=True)
class Sides:
    """chosen: the replicas that are hit. others: those that a fault of the network separates them from."""

    chosen: tuple[Pod, ...]
    others: tuple[Pod, ...]


def split(pods: Sequence[Pod], replica: str, share: str) -> Sides:
    """Return the sides of a share that begins with a replica, by default the first. Raises FaultError."""
    start = position(pods, replica) if replica else 0
    ring = (*pods[start:], *pods[:start])
    if share == "all":
        return Sides(ring, ring)
    if share == "bridge":
        if len(ring) < MIN_BRIDGED:
            raise FaultError(f"--share bridge needs {MIN_BRIDGED} running pods, and the target has {len(ring)}")
        middle = (len(ring) + 1) // 2
        return Sides(ring[1:middle], ring[middle:])
    if share == "others":
        if len(ring) == 1:
            raise FaultError("--share others needs 2 running pods, and the target has 1")
        return Sides(ring[1:], ring[:1])
    sizes = {"minority": max((len(ring) - 1) // 2, 1), "majority": len(ring) // 2 + 1}
    size = sizes.get(share, 1)
    return Sides(ring[:size], ring[size:])


def position(pods: Sequence[Pod], replica: str) -> int:
    """Return the place of the pod with a number, name, host name or address. Raises FaultError."""
    if replica.isdecimal() and int(replica) < len(pods):
        return int(replica)
    names = [pod.name.partition("/")[2] for pod in pods]
    for place, pod in enumerate(pods):
        if replica in (names[place], *pod.addresses) or replica.partition(".")[0] == names[place]:
            return place
    raise FaultError(f"--replica {replica[:60]}: no such pod of the target runs; these do: {', '.join(names)}")
