"""Former volumes of moved claims: those that were to be kept for a time are forgotten after it."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.client.resources import PERSISTENT_VOLUMES, VOLUME_MOVES
from moorings_core.kubernetes.controllers.framework import Intent, LiveRead, Result, View, Watch, WorkKey
from moorings_core.ports import timestamps
from moorings_core.ports.client import ObjectList, Patch
from moorings_core.ports.objects import Object, annotation_of, name_of
from moorings_core.volumes.volume_moves import KEEP_UNTIL, forgetting, is_former

from .start import uses_volume
from .state import POLL_SECONDS


class FormerVolumeController:
    """Works on one volume at a time: key ("", name)."""

    name = "former-volume-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads volumes."""
        return (Watch(PERSISTENT_VOLUMES, _kept_for_a_time),)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Forget a volume whose time is over, unless a move is returning to it."""
        volume = view.get(PERSISTENT_VOLUMES, key[1])
        until = timestamps.parse(annotation_of(volume, KEEP_UNTIL)) if volume is not None and is_former(volume) else None
        if volume is None or until is None:
            return Result()
        if until > now:
            return Result(requeue_after=(until - now).total_seconds())
        question = LiveRead(VOLUME_MOVES, volume["spec"]["claimRef"]["namespace"])
        if question not in view.answers:
            return Result(reads=[question])
        moves = view.answers[question]
        if not isinstance(moves, ObjectList) or any(uses_volume(move, key[1]) for move in moves.items):
            return Result(requeue_after=POLL_SECONDS)
        return Result([Intent(Patch(PERSISTENT_VOLUMES, "", key[1], forgetting(volume)))])


def _kept_for_a_time(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if new is not None and annotation_of(new, KEEP_UNTIL):
        yield "", name_of(new)
