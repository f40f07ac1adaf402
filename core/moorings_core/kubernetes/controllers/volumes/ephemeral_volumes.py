"""Generic ephemeral volumes: creates a claim for each from its template in the pod, owned by the pod."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.controller_ref import controller_of, is_controlled_by, reference_to
from moorings_core.kubernetes.controllers.framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object, is_deleting, key_of, name_of, namespace_of, uid_of


class EphemeralVolumeController:
    """Creates the claims; the garbage collector deletes them with their pod."""

    name = "ephemeral-volume-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads pods, and claims that go before their pod."""
        return (Watch(PODS, _with_ephemeral), Watch(PERSISTENT_VOLUME_CLAIMS, _owner_of_lost))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the missing claims of a pod; an existing claim of that name that the pod does not own is reported, never used."""
        pod = view.get(PODS, key[1], key[0])
        if pod is None or is_deleting(pod) or pods.is_finished(pod):
            return Result()
        intents, notes = [], []
        for volume in _ephemeral(pod):
            name = f"{name_of(pod)}-{volume['name']}"
            known = view.get(PERSISTENT_VOLUME_CLAIMS, name, key[0])
            if known is None:
                intents.append(_claim(pod, name, volume["ephemeral"]["volumeClaimTemplate"]))
            elif not is_controlled_by(known, pod):
                text = f"PVC {key[0]}/{name} was not created for pod {key[0]}/{name_of(pod)} (pod is not owner)"
                notes.append(PendingEvent(pod, "Warning", "FailedBinding", f"ephemeral volume {volume['name']}: {text}"))
        return Result(intents, notes)


def _claim(pod: Object, name: str, template: Object) -> Intent:
    given = template.get("metadata") or {}
    metadata: Object = {"name": name, "namespace": namespace_of(pod), "ownerReferences": [reference_to(pod)]}
    metadata |= {k: given[k] for k in ("labels", "annotations") if given.get(k)}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template["spec"]}
    failed = PendingEvent(pod, "Warning", "FailedBinding", f"ephemeral volume: create PVC {name}: {{error}}")
    return Intent(Create(PERSISTENT_VOLUME_CLAIMS, claim), failed=failed, ignored_errors=(AlreadyExists,))


def _ephemeral(pod: Object) -> Sequence[Object]:
    return [v for v in pod["spec"].get("volumes") or () if v.get("ephemeral")]


def _with_ephemeral(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """The volumes of a pod never change; one that has replaced another of its name has another uid."""
    is_new = new is not None and (old is None or uid_of(old) != uid_of(new))
    return (key_of(new),) if new is not None and is_new and _ephemeral(new) else ()


def _owner_of_lost(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if new is None and old is not None:
        owner = controller_of(old)
        if owner is not None and owner["kind"] == "Pod":
            yield namespace_of(old), owner["name"]
