"""Protection of VolumeAttributesClasses in use: the finalizer stays while a claim or a volume refers to the class."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, VOLUME_ATTRIBUTES_CLASSES
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.controller_ref import own_key
from moorings_core.kubernetes.controllers.framework import Result, View, Watch, WorkKey
from moorings_core.ports.objects import Object, finalizers_of, is_deleting, status_of

PROTECTION = "kubernetes.io/vac-protection"


class AttributesClassProtection:
    """Adds the finalizer, and removes it from a deleted class that is not in use."""

    name = "volumeattributesclass-protection-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads classes, claims and volumes."""
        return (
            Watch(VOLUME_ATTRIBUTES_CLASSES, own_key),
            Watch(PERSISTENT_VOLUME_CLAIMS, _users, {"attributes": names}),
            Watch(PERSISTENT_VOLUMES, _users, {"attributes": names}),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one class."""
        found = view.get(VOLUME_ATTRIBUTES_CLASSES, key[1])
        if found is None:
            return Result()
        held = PROTECTION in finalizers_of(found)
        if not is_deleting(found):
            return Result([] if held else [writes.with_finalizer(VOLUME_ATTRIBUTES_CLASSES, found, PROTECTION)])
        used = any(view.by_index(kind, "attributes", key[1]) for kind in (PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES))
        return Result([writes.without_finalizer(VOLUME_ATTRIBUTES_CLASSES, found, PROTECTION)] if held and not used else [])


def names(obj: Object) -> Sequence[str]:
    """Return the classes that a claim or a volume names: wanted, present, and on the way from one to the other."""
    status = status_of(obj)
    target = (status.get("modifyVolumeStatus") or {}).get("targetVolumeAttributesClassName")
    found = {obj["spec"].get("volumeAttributesClassName"), status.get("currentVolumeAttributesClassName"), target}
    return sorted(filter(None, found))


def _users(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A claim or volume matters by ceasing to use a class."""
    after = set(names(new)) if new is not None else set()
    for name in set(names(old)) - after if old is not None else ():
        yield "", name
