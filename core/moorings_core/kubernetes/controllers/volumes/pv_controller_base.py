"""The PersistentVolume controller: binds claims, by (namespace, name), and volumes, by ("", name)."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.storage_class import class_of, is_default
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES
from moorings_core.kubernetes.controllers.framework import Intent, Result, View, Watch, WorkKey
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, condition_of, key_of, name_of, namespace_of

from .pv_claim_binder import Step, VolumesView, claim_step, volume_step

REMIND_AFTER = 1200.0
"""Seconds until the event about a pending claim is repeated: events are kept for an hour. Upstream repeats it every 15 s."""

NEW_SECONDS = 2.0


class PersistentVolumeController:
    """Binds claims and volumes to each other."""

    name = "persistentvolume-binder-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads claims, volumes, classes, and the pods that claims wait for."""
        return (
            Watch(PERSISTENT_VOLUME_CLAIMS, _claim_keys, {"unbound": _class_of_unbound, "volume": _volume_name}),
            Watch(PERSISTENT_VOLUMES, _volume_keys, {"claim": _claim_of, "free": _class_of_free}),
            Watch(STORAGE_CLASSES, _claims_of_class),
            Watch(PODS, _claims_of_refused, {"unscheduled": _claims_of_unscheduled}),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of a claim or a volume."""
        namespace, name = key
        if namespace:
            claim = view.get(PERSISTENT_VOLUME_CLAIMS, name, namespace)
            step = claim_step(claim, _look(view, claim, now)) if claim is not None else Step()
        else:
            volume = view.get(PERSISTENT_VOLUMES, name)
            step = volume_step(volume, _look(view, None, now)) if volume is not None else Step()
        return Result([Intent(write) for write in step.writes], step.events, requeue_after=REMIND_AFTER if step.events else None)


def _look(view: View, claim: Object | None, now: datetime) -> VolumesView:
    """Return what the binder looks at for a claim: of all volumes those of its class that are free, and those that name it."""
    return VolumesView(
        lambda name: view.get(PERSISTENT_VOLUMES, name),
        lambda: _volumes_for(view, claim) if claim is not None else (),
        lambda name, namespace: view.get(PERSISTENT_VOLUME_CLAIMS, name, namespace),
        lambda name: view.get(STORAGE_CLASSES, name),
        lambda: _default(view),
        lambda claim: sorted(name_of(pod) for pod in view.by_index(PODS, "unscheduled", str(key_of(claim)))),
        lambda claim: timestamps.since(claim["metadata"].get("creationTimestamp"), now) < NEW_SECONDS,
    )


def _volumes_for(view: View, claim: Object) -> list[Object]:
    reserved = view.by_index(PERSISTENT_VOLUMES, "claim", str(key_of(claim)))
    return [*reserved, *view.by_index(PERSISTENT_VOLUMES, "free", class_of(claim))]


def _default(view: View) -> str:
    """Return the name of the newest default class, of equally new ones the first by name."""
    marked = [c["metadata"] for c in view.all(STORAGE_CLASSES) if is_default(c)]
    newest = max((m["creationTimestamp"] for m in marked), default="")
    return min((m["name"] for m in marked if m["creationTimestamp"] == newest), default="")


def _class_of_unbound(claim: Object) -> Iterable[str]:
    return () if claim["spec"].get("volumeName") else (class_of(claim),)


def _volume_name(claim: Object) -> Iterable[str]:
    return tuple(filter(None, (claim["spec"].get("volumeName"),)))


def _claim_of(volume: Object) -> Iterable[str]:
    """Return "namespace/name" of the claim that a volume refers to."""
    reference = volume["spec"].get("claimRef")
    return (f"{reference.get('namespace', '')}/{reference.get('name', '')}",) if reference else ()


def _class_of_free(volume: Object) -> Iterable[str]:
    return () if volume["spec"].get("claimRef") else (class_of(volume),)


def _claims_of_unscheduled(pod: Object) -> Iterable[str]:
    """Return "namespace/name" of the claims of a pod that has no node."""
    if pod["spec"].get("nodeName") or not pod["spec"].get("volumes"):
        return ()
    return [f"{namespace_of(pod)}/{name}" for name in claims(pod)]


def _claim_keys(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A claim concerns itself, the volume it names, and when it goes every volume that refers to it."""
    claim = new or old
    assert claim is not None
    metadata = claim["metadata"]
    yield metadata["namespace"], metadata["name"]
    if claim["spec"].get("volumeName"):
        yield "", claim["spec"]["volumeName"]
    for volume in view.by_index(PERSISTENT_VOLUMES, "claim", str(key_of(claim))):
        yield "", name_of(volume)


def _volume_keys(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A volume concerns itself, its claim and those that name it; a free one every claim of its class that has none."""
    volume = new or old
    assert volume is not None
    yield "", name_of(volume)
    reference = volume["spec"].get("claimRef")
    if reference and reference.get("namespace") and reference.get("name"):
        yield reference["namespace"], reference["name"]
    waiting = () if reference else view.by_index(PERSISTENT_VOLUME_CLAIMS, "unbound", class_of(volume))
    for claim in (*waiting, *view.by_index(PERSISTENT_VOLUME_CLAIMS, "volume", name_of(volume))):
        yield namespace_of(claim), name_of(claim)


def _claims_of_class(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A class concerns the claims that wait for it, and those that have none: it may be the default."""
    name = name_of(new or old or {})
    for value in (name, ""):
        for claim in view.by_index(PERSISTENT_VOLUME_CLAIMS, "unbound", value):
            yield namespace_of(claim), name_of(claim)


def _claims_of_refused(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A pod concerns its claims from when it is known to fit nowhere: until then it hardly waits."""
    if new is None or new["spec"].get("nodeName") or not _is_refused(new) or (old is not None and _is_refused(old)):
        return
    for name in claims(new):
        yield namespace_of(new), name


def _is_refused(pod: Object) -> bool:
    return (condition_of(pod, "PodScheduled") or {}).get("status") == "False"
