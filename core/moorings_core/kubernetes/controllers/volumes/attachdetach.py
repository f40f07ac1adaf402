"""Attach/detach: VolumeAttachments are created for pods that use a volume and deleted when no pod on the node uses it.

A volume is taken from a node only when no pod there uses it and the node does not say that it is mounted (volumesInUse), unless the
node is out of service by its taint, or has not been heard of for FORCE_SECONDS. A driver that fences takes its volumes from a lost node
as soon as their pods are being deleted. A volume for one node that another still has is not
attached a second time: an event of the pod names the node that has it. All of this is read from the API, so that a restart changes nothing.
Source: upstream's attach/detach controller.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.csi_names import attachment_name, is_attachment_name, unique_name
from moorings_core.base.component_helpers.csi_volumes import volume_of
from moorings_core.base.component_helpers.fencing import fences, is_lost
from moorings_core.client.resources import (
    CSI_DRIVERS,
    CSI_NODES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    VOLUME_ATTACHMENTS,
)
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from moorings_core.kubernetes.controllers.nodelifecycle import by_node
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object, condition_of, is_deleting, key_of, name_of, namespace_of, status_of, uid_of

from . import volumes_attached

FORCE_SECONDS = 360.0
LOOK_AGAIN = 5.0
ATTACHER_SECONDS = 120.0
"""How long a driver's attacher may take before an event says that there is none, as upstream's"""
SETTLED_SECONDS = 60.0
"""How old the attachment of a driver that attaches nothing any more has to be before it goes. Drivers stage only what is attached, so a
pod that is about to start could not start without it. Upstream's populator looks as seldom"""
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
ALL_AT_ONCE = {"ReadWriteMany", "ReadOnlyMany"}
ON = "on"
STATUS = "status"


class AttachDetachController:
    """Works on one volume at a time: key ("", name of the PersistentVolume).

    Of a volume that many nodes may have, a change concerns one node alone: ("", name of the PersistentVolume, ON, name of the Node).
    A Node's list of attached volumes is replaced whole, so it has a key of its own: ("", name of the Node, STATUS).
    """

    name = "attachdetach-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads pods, claims, volumes, attachments, nodes and drivers."""
        return (
            Watch(PODS, _volumes_of_pod, {"claim on node": claim_keys, "node": by_node}),
            Watch(PERSISTENT_VOLUME_CLAIMS, _volume_of_claim),
            Watch(PERSISTENT_VOLUMES, _itself),
            Watch(
                VOLUME_ATTACHMENTS,
                _volume_of_attachment,
                {
                    "volume": lambda a: (volume_of(a),),
                    "node": lambda a: (a["spec"]["nodeName"],),
                    "driver": lambda a: (a["spec"]["attacher"],),
                },
            ),
            Watch(NODES, _volumes_of_node),
            Watch(CSI_NODES, _volumes_of_registered),
            Watch(CSI_DRIVERS, _volumes_of_driver),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the attachments to create and to delete, or the change of a Node's status."""
        if key[2:] == (STATUS,):
            return _report(key[1], view)
        volume = view.get(PERSISTENT_VOLUMES, key[1])
        if volume is not None and "csi" not in volume["spec"]:
            return Result()  # managed by the creator of the attachment
        only = key[3] if key[2:] else ""
        if only and not _is_shared(volume):
            return Result()  # the volume has changed, which has queued it whole
        present, wanted = _present(key[1], view, only), _wanted(volume, view, only) if volume is not None else {}
        intents: list[Intent] = []
        notes: list[PendingEvent] = []
        again: list[float] = []
        for node, attachment in present.items():
            if node not in wanted and not is_deleting(attachment):
                if _needs_none(attachment, view):
                    wait = max(0.0, SETTLED_SECONDS - timestamps.since(attachment["metadata"].get("creationTimestamp"), now))
                elif _is_fenced(view, attachment["spec"]["attacher"], node):
                    wait = 0
                else:
                    wait = _must_wait(attachment, volume, view.get(NODES, node), now)
                if wait:
                    again.append(wait)
                else:
                    intents.append(writes.delete(VOLUME_ATTACHMENTS, attachment))
        if volume is not None:
            holders = list(present)
            for node, users in wanted.items():
                if node in present:
                    continue
                if holders and not _is_shared(volume):
                    notes += [_taken(pod, volume, holders) for pod in users]
                elif _is_registered(volume, view.get(CSI_NODES, node)):
                    intents.append(_attach(volume, node))
                    holders.append(node)
            for node in wanted.keys() & present.keys():
                reason, wait = _failed(present[node], volume, now)
                notes += [_not_attached(pod, volume, reason) for pod in wanted[node] if reason]
                again += [wait] if wait else []
        return Result(intents, notes, requeue_after=min(again, default=None))


def claim_keys(pod: Object) -> Sequence[str]:
    """Return "namespace/name" of the claims that a pod on a node uses."""
    if not pod["spec"].get("nodeName"):
        return []
    namespace, found = namespace_of(pod), []
    for volume in pod["spec"].get("volumes") or ():
        if claim := volume.get("persistentVolumeClaim"):
            found.append(f"{namespace}/{claim['claimName']}")
        elif volume.get("ephemeral"):
            found.append(f"{namespace}/{name_of(pod)}-{volume['name']}")
    return [] if found and pods.is_finished(pod) else found


def _is_shared(volume: Object | None) -> bool:
    return volume is not None and not ALL_AT_ONCE.isdisjoint(volume["spec"]["accessModes"])


def _key(view: View, volume: str, node: str) -> WorkKey:
    return ("", volume, ON, node) if _is_shared(view.get(PERSISTENT_VOLUMES, volume)) else ("", volume)


def _present(volume: str, view: View, only: str) -> dict[str, Object]:
    """Return a volume's attachments by node. only: one node, "" for all."""
    found = view.by_index(VOLUME_ATTACHMENTS, *(("node", only) if only else ("volume", volume)))
    return {each["spec"]["nodeName"]: each for each in found if volume_of(each) == volume and _is_ours(each)}


def _wanted(volume: Object, view: View, only: str) -> dict[str, list[Object]]:
    """Return the pods that use a volume, by node; none for a volume that needs no attaching. only: one node, "" for all."""
    csi, reference = volume["spec"].get("csi"), volume["spec"].get("claimRef") or {}
    if not csi or not reference.get("name") or not _attaches(view.get(CSI_DRIVERS, csi["driver"])):
        return {}
    claim = view.get(PERSISTENT_VOLUME_CLAIMS, reference["name"], reference.get("namespace", ""))
    if claim is None or uid_of(claim) != reference.get("uid"):
        return {}
    if claim["spec"].get("volumeName") not in (None, "", name_of(volume)):
        return {}  # the claim was moved to another volume
    found: dict[str, list[Object]] = {}
    name = "/".join(key_of(claim))
    for pod in view.by_index(PODS, *(("node", only) if only else ("claim on node", name))):
        if name in claim_keys(pod) and not (is_deleting(pod) and _is_fenced(view, csi["driver"], pod["spec"]["nodeName"])):
            found.setdefault(pod["spec"]["nodeName"], []).append(pod)
    return found


def _is_fenced(view: View, driver: str, node: str) -> bool:
    """Whether a driver's volumes are taken from a node whatever that has mounted."""
    return fences(view.get(CSI_DRIVERS, driver)) and is_lost(view.get(NODES, node))


def _attaches(declared: Object | None) -> bool:
    """Whether a driver's volumes are attached, as is the rule where no CSIDriver says otherwise."""
    return declared is None or declared["spec"].get("attachRequired") is not False


def _needs_none(attachment: Object, view: View) -> bool:
    """Whether an attachment stands for nothing: its driver attaches no volumes any more, whatever nodes have mounted."""
    return not _attaches(view.get(CSI_DRIVERS, attachment["spec"]["attacher"]))


def _must_wait(attachment: Object, volume: Object | None, node: Object | None, now: datetime) -> float:
    """Return the seconds until it is worth another look whether a node may lose a volume; 0: now."""
    if node is None or volume is None or any(t["key"] == OUT_OF_SERVICE for t in node["spec"].get("taints") or ()):
        return 0
    if _name(volume) not in (node.get("status", {}).get("volumesInUse") or ()):
        return 0
    ready = condition_of(node, "Ready")
    if ready is None or ready["status"] == "True":
        return LOOK_AGAIN
    return max(0.0, FORCE_SECONDS - timestamps.since(ready.get("lastTransitionTime"), now))


def _attach(volume: Object, node: str) -> Intent:
    return Intent(Create(VOLUME_ATTACHMENTS, attachment_of(volume, node)), ignored_errors=(AlreadyExists,))


def attachment_of(volume: Object, node: str) -> Object:
    """Return the VolumeAttachment of a PersistentVolume on a node."""
    csi = volume["spec"]["csi"]
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "VolumeAttachment",
        "metadata": {"name": attachment_name(csi["driver"], csi["volumeHandle"], node)},
        "spec": {"attacher": csi["driver"], "nodeName": node, "source": {"persistentVolumeName": name_of(volume)}},
    }


def _taken(pod: Object, volume: Object, nodes: Sequence[str]) -> PendingEvent:
    where = f'Multi-Attach error for volume "{name_of(volume)}": it is attached to {", ".join(sorted(nodes))}'
    return PendingEvent(pod, "Warning", "FailedAttachVolume", f"{where} and cannot be attached to {pod['spec']['nodeName']}")


def _failed(attachment: Object, volume: Object, now: datetime) -> tuple[str, float]:
    """Return why a volume is not attached, "" while that may just take its time, and the seconds after which it does not any more."""
    status = status_of(attachment)
    if status.get("attached"):
        return "", 0
    if status.get("attachError"):
        return str(status["attachError"].get("message", "")), 0
    left = ATTACHER_SECONDS - timestamps.since(attachment["metadata"].get("creationTimestamp"), now)
    if left > 0:
        return "", left
    csi = volume["spec"]["csi"]
    who = f"external-attacher of {csi['driver']} CSI driver"
    return f"timed out waiting for {who} to attach volume {csi['volumeHandle']}", 0


def _not_attached(pod: Object, volume: Object, reason: str) -> PendingEvent:
    text = f'AttachVolume.Attach failed for volume "{name_of(volume)}" : {reason}'
    return PendingEvent(pod, "Warning", "FailedAttachVolume", text)


def _attached(pod: Object, volume: Object) -> PendingEvent:
    text = f'AttachVolume.Attach succeeded for volume "{name_of(volume)}" '
    return PendingEvent(pod, "Normal", "SuccessfulAttachVolume", text)


def _report(name: str, view: View) -> Result:
    node = view.get(NODES, name)
    if node is None:
        return Result()
    intents, added = volumes_attached.plan(node, view)
    return Result(intents, [_attached(pod, volume) for volume in added for pod in _wanted(volume, view, name).get(name, ())])


def _is_registered(volume: Object, csi_node: Object | None) -> bool:
    drivers = (csi_node or {"spec": {}})["spec"].get("drivers") or ()
    return any(d["name"] == volume["spec"]["csi"]["driver"] for d in drivers)


def _name(volume: Object) -> str:
    return unique_name(volume["spec"]["csi"]["driver"], volume["spec"]["csi"]["volumeHandle"])


def _is_ours(attachment: Object) -> bool:
    """Whether an attachment has a name as this controller gives them: what others make is theirs to remove."""
    return is_attachment_name(name_of(attachment))


def _itself(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    volume = new or old
    assert volume is not None
    if "csi" in volume["spec"]:
        yield "", name_of(volume)
    if old is None:  # its attachments may have reached their cache first
        for attachment in view.by_index(VOLUME_ATTACHMENTS, "volume", name_of(volume)):
            yield "", attachment["spec"]["nodeName"], STATUS


def _volumes_of_pod(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if not view.count(PERSISTENT_VOLUME_CLAIMS, "namespace", namespace_of(new or old or {})):
        return ()
    uses = {(*key.split("/", 1), pod["spec"]["nodeName"]) for pod in (old, new) if pod for key in claim_keys(pod)}
    claims = ((view.get(PERSISTENT_VOLUME_CLAIMS, name, namespace), node) for namespace, name, node in uses)
    return [_key(view, claim["spec"]["volumeName"], node) for claim, node in claims if claim and claim["spec"].get("volumeName")]


def _volume_of_claim(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    for name in {claim["spec"].get("volumeName") for claim in (old, new) if claim is not None} - {None, ""}:
        yield "", name


def _volume_of_attachment(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    attachment = new or old
    assert attachment is not None
    yield _key(view, volume_of(attachment), attachment["spec"]["nodeName"])
    yield "", attachment["spec"]["nodeName"], STATUS


def _volumes_of_node(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A node matters by its taints, by whether it is ready, and by what it says it has mounted."""
    node = new or old
    assert node is not None
    has_attachments = view.count(VOLUME_ATTACHMENTS, "node", name_of(node))
    if volumes_attached.listed(old) != volumes_attached.listed(new) or (old is None and has_attachments):
        yield "", name_of(node), STATUS
    if not has_attachments or (old and new and _of_interest(old) == _of_interest(new)):
        return
    for attachment in view.by_index(VOLUME_ATTACHMENTS, "node", name_of(node)):
        yield _key(view, volume_of(attachment), attachment["spec"]["nodeName"])


def _of_interest(node: Object) -> tuple[object, ...]:
    status = node.get("status", {})
    return node["spec"].get("taints"), status.get("volumesInUse"), conditions.is_true(node, "Ready")


def _volumes_of_driver(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A driver that has come to attach nothing leaves attachments behind; one that has come to attach needs them for running pods."""
    if new is not None and _attaches(new) and (old is None or not _attaches(old)):
        for volume in view.all(PERSISTENT_VOLUMES):
            if (volume["spec"].get("csi") or {}).get("driver") == name_of(new):
                yield "", name_of(volume)
    if new is not None and not _attaches(new) and _attaches(old):
        for attachment in view.by_index(VOLUME_ATTACHMENTS, "driver", name_of(new)):
            yield _key(view, volume_of(attachment), attachment["spec"]["nodeName"])


def _volumes_of_registered(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """Pods may wait for volumes of a driver that was just registered on their node."""
    if new is None or (old is not None and old["spec"] == new["spec"]):
        return
    for pod in view.by_index(PODS, "node", name_of(new)):
        yield from _volumes_of_pod(view, None, pod)
