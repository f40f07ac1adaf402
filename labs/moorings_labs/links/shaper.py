"""Gives directions of links their properties, and notices when they have lost them."""

from contextlib import AbstractContextManager
from dataclasses import replace
from functools import reduce
from pathlib import Path

from moorings_core.base.file_lock import exclusive
from moorings_core.kernel import namespaces, rtnetlink
from moorings_core.kernel.rtnetlink import emulation
from moorings_core.ports.links import LinkProperties

from . import detours, directions, netem, queue_rules, relay_client
from .directions import Counters, Direction
from .ends import End, LinkError, disable_offload


def missing(*, is_bridged: bool = True) -> str:
    """Return why this machine can't give links a rate, delay or loss, or ""."""
    reason = "" if netem.is_available() else queue_rules.missing(is_bridged=is_bridged)
    return reason and f"the kernel has no netem (sch_netem), and {reason}"


class Shaper:
    """The links of one lab. Methods block, and may be called from several threads and processes."""

    def __init__(self, run: Path) -> None:
        """run: the lab's directory of sockets."""
        self._directory = run / "links"
        self._death_note = self._directory / "relay.died"

    def apply(self, sender: End, receiver: End, properties: LinkProperties, layer: str = "link") -> None:
        """Give one direction of a veth these properties, on top of those of other layers. Raises LinkError, RtnetlinkError, OSError.

        The cluster file and the faults have a layer each, as they change a link from different processes.
        An MTU is the sender's, so give it to both directions. Default properties undo all but `disable_offload`, even if the link is gone.
        """
        if properties == LinkProperties() and not self._directory.exists():
            return
        with self._locked():
            previous = directions.load(self._directory, directions.key_of(receiver))
            layers = (previous.layers if previous and previous.exists() else {}) | {layer: properties}
            total = reduce(LinkProperties.combined, layers.values())
            is_plain = total == LinkProperties()
            if previous and (is_plain or not previous.exists()):
                self._remove(previous)
                previous = None
            if not is_plain:
                self._change(previous, replace(_plan(sender, receiver, total, previous), layers=layers))

    def counters(self, sender: End, receiver: End) -> Counters:
        """Return the counters of a direction: zeros unless it is shaped, and from zero again after the relay has died."""
        direction = directions.load(self._directory, directions.key_of(receiver))
        if direction and direction.is_relayed and relay_client.pid(self._directory):
            return relay_client.follow(self._directory, direction.key)
        return netem.counters(sender) or Counters()

    def open_detour(self, detour: detours.Detour) -> None:
        """Have the relay serve a queue. Raises LinkError."""
        with self._locked():
            self._ensure_relay()
            detours.save(self._directory, detour)
            relay_client.follow(self._directory, detour.key)

    def has_detours(self, owner: str) -> bool:
        """Whether an owner has any detour."""
        return bool(detours.keys(self._directory, owner))

    def detour_hits(self, owner: str) -> dict[str, int]:
        """Return the hits of an owner's detours by their keys. Raises LinkError."""
        return {key: relay_client.follow(self._directory, key).packets for key in detours.keys(self._directory, owner)}

    def close_detours(self, owner: str) -> None:
        """Deliver what an owner's detours hold, and forget them. Raises LinkError."""
        for key in detours.keys(self._directory, owner):
            with self._locked():
                self._ensure_relay()
                (self._directory / key).unlink(missing_ok=True)
                relay_client.follow(self._directory, key)

    def problems(self) -> list[str]:
        """Return why links do not have their properties, or have not had them all the time since the last `repair`."""
        if not self._directory.exists():
            return []
        with self._locked():
            shaped = [entry for entry in directions.load_all(self._directory) if entry.properties.is_shaped and entry.exists()]
            problems = [
                f"the link from {direction.sender} to {direction.receiver} has lost its {replace(direction.properties, mtu=0)}: "
                f"a program has deleted its {'rules in the table raw' if direction.is_relayed else 'qdisc'}"
                for direction in shaped
                if not (queue_rules.exist(direction) if direction.is_relayed else netem.counters(direction.sender))
            ]
            if self._death_note.exists() or self._is_relay_dead():
                problems.append(f"the relay that shapes links has died, which cut them: see {self._directory / relay_client.LOG}")
            return problems

    def repair(self) -> None:
        """Give all links their properties again, and forget those that are gone. Raises as `apply`."""
        if not self._directory.exists():
            return
        with self._locked():
            for direction in directions.load_all(self._directory):
                if direction.exists():
                    self._change(direction, direction)
                else:
                    self._remove(direction)
            if detours.keys(self._directory):
                self._ensure_relay()
            self._death_note.unlink(missing_ok=True)

    def check(self) -> None:
        """Raise LinkError if there are `problems`, after repairing them: they spoil one test, and not the next."""
        if problems := self.problems():
            self.repair()
            raise LinkError("; ".join(problems))

    def relay_pid(self) -> int:
        """Return the relay's process ID, 0 if it does not run."""
        return relay_client.pid(self._directory)

    def stop(self) -> None:
        """End the relay, before the lab's namespaces are deleted. Raises LinkError."""
        if self._directory.exists():
            with self._locked():
                relay_client.stop(self._directory)

    def _change(self, previous: Direction | None, direction: Direction) -> None:
        """Undo before the record is replaced, and do afterwards: the record then covers whatever an interrupted call leaves."""
        if previous:
            _undo(previous, keep=direction.properties)
        if direction.is_relayed or (previous and previous.is_relayed):
            self._ensure_relay()
        directions.save(self._directory, direction)
        disable_offload(direction.sender)
        if direction.properties.mtu:
            _set_mtu(direction.sender, direction.properties.mtu)
        if relay_client.pid(self._directory):
            relay_client.follow(self._directory, direction.key)
        if direction.is_relayed:
            if direction.is_bridged:
                direction.receiver.configure(emulation.call_iptables(direction.receiver.require().master))
            queue_rules.put(direction)
        elif direction.properties.is_shaped:
            netem.put(direction.sender, direction.properties)

    def _remove(self, direction: Direction) -> None:
        if direction.is_relayed and direction.exists():
            self._ensure_relay()
        _undo(direction, keep=LinkProperties())
        directions.delete(self._directory, direction.key)
        if relay_client.pid(self._directory):
            relay_client.follow(self._directory, direction.key)

    def _is_relay_dead(self) -> bool:
        if relay_client.pid(self._directory):
            return False
        if detours.keys(self._directory):
            return True
        return any(direction.is_relayed and direction.exists() for direction in directions.load_all(self._directory))

    def _ensure_relay(self) -> None:
        if self._is_relay_dead():
            self._death_note.touch()
        if not relay_client.pid(self._directory):
            relay_client.start(self._directory)

    def _locked(self) -> AbstractContextManager[None]:
        self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        return exclusive(self._directory / "lock", create=True)


def _plan(sender: End, receiver: End, properties: LinkProperties, previous: Direction | None) -> Direction:
    mtu = sender.require().mtu
    link = receiver.require()
    if properties.is_shaped:
        for end in (sender, receiver):
            if namespaces.identity(end.netns) == namespaces.identity(namespaces.own()):
                raise LinkError(f"{end.interface} is an interface of this machine: only links within a lab have a rate, delay or loss")
        if reason := missing(is_bridged=bool(link.master)):
            raise LinkError(f"{sender} can't have {properties}: {reason}")
    former_mtu = previous.former_mtu if previous and previous.former_mtu else mtu
    return Direction(
        key=directions.key_of(receiver),
        sender=sender,
        receiver=receiver,
        properties=properties,
        index=link.index,
        former_mtu=former_mtu if properties.mtu else 0,
        is_bridged=bool(link.master),
        is_relayed=properties.is_shaped and not netem.is_available(),
    )


def _undo(direction: Direction, keep: LinkProperties) -> None:
    if direction.is_relayed and not keep.is_shaped and direction.has_namespace():
        queue_rules.remove(direction)
    if not direction.exists():
        return
    if not keep.is_shaped:
        netem.remove(direction.sender)
    if direction.former_mtu and not keep.mtu:
        _set_mtu(direction.sender, direction.former_mtu)


def _set_mtu(end: End, mtu: int) -> None:
    end.configure(rtnetlink.set_link(end.require().index, mtu=mtu))
