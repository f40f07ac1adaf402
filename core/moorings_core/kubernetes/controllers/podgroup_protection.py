"""Protection of PodGroups in use: the finalizer stays while a pod that has not finished names the group.

Source: upstream's pkg/controller/scheduling/podgroupprotection.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.pod_group import PROTECTION, pod_group_name
from moorings_core.client.resources import POD_GROUPS, PODS
from moorings_core.ports.objects import Object, finalizers_of, is_deleting, namespace_of, status_of

from . import writes
from .controller_ref import own_key
from .framework import Result, View, Watch, WorkKey


class PodGroupProtection:
    """Adds the finalizer, and removes it from a deleted group that is not in use."""

    name = "podgroup-protection-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads PodGroups and pods."""
        return Watch(POD_GROUPS, own_key), Watch(PODS, _left, {"podGroup": _used})

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one group."""
        found = view.get(POD_GROUPS, key[1], key[0])
        if found is None:
            return Result()
        held = PROTECTION in finalizers_of(found)
        if not is_deleting(found):
            return Result([] if held else [writes.with_finalizer(POD_GROUPS, found, PROTECTION)])
        is_free = held and not view.by_index(PODS, "podGroup", f"{key[0]}/{key[1]}")
        return Result([writes.without_finalizer(POD_GROUPS, found, PROTECTION)] if is_free else [])


def _used(pod: Object) -> Sequence[str]:
    name = pod_group_name(pod)
    if not name or status_of(pod).get("phase") in ("Succeeded", "Failed"):
        return ()
    return (f"{namespace_of(pod)}/{name}",)


def _left(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A pod matters by ceasing to use a group."""
    if old is not None and (before := _used(old)) and (new is None or _used(new) != before):
        return [(namespace_of(old), pod_group_name(old))]
    return ()
