"""Compares the data of claims with what their new volumes offer, in bytes and inodes."""

from collections.abc import Callable, Mapping, Sequence
from fractions import Fraction
from typing import NamedTuple

from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.values.quantity import render
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.ports.client import Client
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName, enumeration
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.ports.volume_traits import Contents, Room

from .measuring import Unmeasured, measure
from .traits import DeclaredTraits

NEARLY_FULL = 0.9
ROOMY = 0.8
"""How full a volume of the offered size is at most"""
MIB = 1 << 20


class Cramped(NamedTuple):
    """A claim whose new volume would be more than NEARLY_FULL. fill: 1 is full. larger: the size to offer."""

    claim: Key
    fill: float
    figures: str
    larger: str


class Transfer(NamedTuple):
    """A claim with its present volume, and the size of its new one. may_overflow: it is measured even if the new room is unknown."""

    claim: Object
    source: Object
    size: str
    may_overflow: bool = False


class Fullness(NamedTuple):
    """The claims that would be cramped, and those that could not be measured."""

    cramped: Sequence[Cramped] = ()
    unmeasured: Mapping[Key, Unmeasured] = {}
    notes: Sequence[str] = ()

    def forecast(self, offer: str) -> Forecast:
        """Return data that does not fit as refusals, and the rest as a loss. offer: how to get the larger size, with {size} for it."""
        overfull = [each for each in self.cramped if each.fill > 1]
        refusals = [f"{each.claim}: its data does not fit: {each.figures}; {offer.format(size=each.larger)}" for each in overfull]
        refusals += [f"{claim}: its data can't be read: {why.reason}" for claim, why in sorted(self.unmeasured.items()) if why.is_fatal]
        tight = [each for each in self.cramped if each.fill <= 1]
        names = [ObjectName(PERSISTENT_VOLUME_CLAIMS.kind, *each.claim, f"{each.fill:.0%} full: {each.figures}") for each in tight]
        advice = offer.format(size=enumeration([each.larger for each in tight]))
        unknown = [f"{claim} ({why.reason})" for claim, why in sorted(self.unmeasured.items()) if not why.is_fatal]
        warnings = [f"warning: only the copy will show whether the data fits for {enumeration(unknown)}"] if unknown else []
        return Forecast([Loss(LossKind.GROWTH, "the free space of", names, advice)] if names else [], refusals, [*self.notes, *warnings])


async def fullness(client: Client, transfers: Sequence[Transfer], storage_class: Object, declared: DeclaredTraits) -> Fullness:
    """Measure the claims that get a file system of limited size. Raises ApiError, BrokenBackend."""
    traits = await declared.of_class(storage_class)
    transfers = [each for each in transfers if each.source["spec"].get("volumeMode") != "Block"]
    notes = []
    if traits is None and transfers:
        notes.append(f"the room in volumes of {storage_class['provisioner']} is unknown: only the copy shows whether data fits")
    room_of = traits.room if traits else None
    if room_of is None:
        room_of = _nominal_room
        transfers = [each for each in transfers if _shrinks(each) or (traits is None and each.may_overflow)]
    measured = await measure(client, [each.claim for each in transfers])
    cramped = []
    for transfer in transfers:
        if isinstance(contents := measured[key_of(transfer.claim)], Contents):
            old = await declared.of_volume(transfer.source)
            old_room = old.room(size(str(transfer.source["spec"]["capacity"]["storage"]))) if old and old.room else None
            cramped.append(judge(key_of(transfer.claim), contents, old_room, room_of, size(transfer.size)))
    return Fullness(list(filter(None, cramped)), {claim: why for claim, why in measured.items() if isinstance(why, Unmeasured)}, notes)


def _shrinks(transfer: Transfer) -> bool:
    return size(transfer.size) < size(str(transfer.source["spec"]["capacity"]["storage"]))


def _nominal_room(requested: int) -> Room:
    """The most that any file system of a size offers."""
    return Room(requested, None, lambda contents: contents.data - contents.padding)


def judge(claim: Key, contents: Contents, old: Room | None, room_of: Callable[[int], Room], requested: int) -> Cramped | None:
    """Return how a claim would be cramped. One that is as full today loses nothing. Pure."""
    room = room_of(requested)
    fill = _fill(contents, room)
    if fill <= NEARLY_FULL or (old is not None and fill <= min(_fill(contents, old), 1)):
        return None
    if fill > room.needed(contents) / room.size:
        figures = f"{contents.inodes:,} files, and inodes for {room.inodes:,}"
    else:
        figures = f"{_mebibytes(room.needed(contents))} of data, and room for {_mebibytes(room.size)}"
    return Cramped(claim, fill, figures, _larger(contents, room_of, requested))


def _fill(contents: Contents, room: Room) -> float:
    return max(room.needed(contents) / room.size, contents.inodes / room.inodes if room.inodes else 0)


def _larger(contents: Contents, room_of: Callable[[int], Room], requested: int) -> str:
    """Try round sizes, four in each doubling. A larger file system can have fewer inodes, so this is no matter of division."""
    candidate = requested
    while candidate == requested or _fill(contents, room_of(candidate)) > ROOMY:
        step = max(1 << (candidate.bit_length() - 1) >> 2, MIB)
        candidate = (candidate // step + 1) * step
    return render(Fraction(candidate), binary=True)


def _mebibytes(count: int) -> str:
    return f"{count / MIB:,.{0 if count > 100 * MIB else 1}f} MiB"
