"""Warns about Released volumes whose node was deleted. They are not removed: the node may join again with their data."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.volume_nodes import is_released, is_stranded, stranded_advice
from moorings_core.client.resources import NODES, PERSISTENT_VOLUMES
from moorings_core.kubernetes.controllers.framework import PendingEvent, Result, View, Watch, WorkKey
from moorings_core.ports.objects import Object, name_of

from .pv_controller_base import REMIND_AFTER

RELEASED = "released"


class StrandedVolumeController:
    """Works on one volume at a time: key ("", name)."""

    name = "stranded-volume-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads volumes and nodes."""
        return Watch(PERSISTENT_VOLUMES, _of_volume, {RELEASED: lambda volume: [RELEASED] * is_released(volume)}), Watch(NODES, _of_node)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Record an Event, and repeat it before it expires."""
        volume = view.get(PERSISTENT_VOLUMES, key[1])
        if volume is None or not is_released(volume) or not is_stranded(volume, view.all(NODES)):
            return Result()
        message = f"No node of the cluster reaches this volume, so it can't be deleted or used: {stranded_advice(key[1])}"
        return Result(events=[PendingEvent(volume, "Warning", "VolumeNodeGone", message)], requeue_after=REMIND_AFTER)


def _of_volume(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if new is not None and is_released(new):
        yield "", name_of(new)


def _of_node(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if new is None:
        yield from (("", name_of(volume)) for volume in view.by_index(PERSISTENT_VOLUMES, RELEASED, RELEASED))
