"""NodeRestriction for snapshots: nodes write what upstream allows to snapshot-controller and external-snapshotter.

A VolumeSnapshotContent decides which Secret is read for it and whose data a claim is restored from, so one that a node creates has to
match its VolumeSnapshot, the claim of that, and the VolumeSnapshotClass. The same holds for groups. Only administrators write classes.
Source: external-snapshotter's API v1, and its common controller, createSnapshotContent.
"""

from dataclasses import dataclass

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.kubernetes.api.access.node_view import GROUP, SNAPSHOT, TOPOLOGY_ANNOTATION, MutableFields, NodeView, volume_handle
from moorings_core.ports.objects import Object, annotations_of, name_of, namespace_of, owner_references_of, spec_of, status_of, uid_of

GROUP_HANDLE = f"{GROUP}/volumeGroupSnapshotHandle"
"""Annotation of the content of a member: it is taken and deleted with its group"""


@dataclass(frozen=True, slots=True)
class SnapshotKind:
    """Resources, fields and annotations of VolumeSnapshots or VolumeGroupSnapshots."""

    group: str
    requests: str
    contents: str
    content_kind: str
    reference: str
    prefix: str
    """Prefix of the names of contents; the UID of the snapshot follows"""
    content_name: str
    class_name: str
    domain: str

    @property
    def singular(self) -> str:
        """The singular of the snapshot's resource."""
        return self.requests.removesuffix("s")

    @property
    def classes(self) -> str:
        """The plural of the class's resource."""
        return f"{self.singular}classes"

    @property
    def content(self) -> MutableFields:
        """What a node may change of a content."""
        kept = f"{self.domain}/{self.content_kind.lower()}-bound-protection"
        return MutableFields(spec=(self.reference,), annotations=(TOPOLOGY_ANNOTATION,), finalizers=(kept,), status=ALL_OF_STATUS)

    @property
    def request(self) -> MutableFields:
        """What a node may change of a snapshot."""
        return MutableFields(spec=(self.class_name,), finalizers=(f"{self.domain}/", f"{SNAPSHOT_DOMAIN}/"), status=ALL_OF_STATUS)


SNAPSHOT_DOMAIN = "snapshot.storage.kubernetes.io"
ALL_OF_STATUS = (
    *("boundVolumeSnapshotContentName", "boundVolumeGroupSnapshotContentName", "creationTime", "readyToUse", "restoreSize", "error"),
    *("snapshotHandle", "volumeGroupSnapshotHandle", "volumeGroupSnapshotName", "volumeSnapshotInfoList"),
)
VOLUME_SNAPSHOT = SnapshotKind(
    group=SNAPSHOT,
    requests="volumesnapshots",
    contents="volumesnapshotcontents",
    content_kind="VolumeSnapshotContent",
    reference="volumeSnapshotRef",
    prefix="snapcontent-",
    content_name="volumeSnapshotContentName",
    class_name="volumeSnapshotClassName",
    domain=SNAPSHOT_DOMAIN,
)
GROUP_SNAPSHOT = SnapshotKind(
    group=GROUP,
    requests="volumegroupsnapshots",
    contents="volumegroupsnapshotcontents",
    content_kind="VolumeGroupSnapshotContent",
    reference="volumeGroupSnapshotRef",
    prefix="groupsnapcontent-",
    content_name="volumeGroupSnapshotContentName",
    class_name="volumeGroupSnapshotClassName",
    domain="groupsnapshot.storage.kubernetes.io",
)


def content(kind: SnapshotKind, view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a content, "" where it may."""
    if operation == "CREATE":
        return _new_content(kind, view, new)
    if not view.has_content(old):
        return f"may only write {kind.contents} of CSI drivers that are registered on the node, and of its own topology"
    reference = old["spec"][kind.reference]
    asked = view.find(kind.group, kind.requests, reference.get("name"), reference.get("namespace", ""))
    is_there = bool(asked) and uid_of(asked) == reference.get("uid")
    if operation == "DELETE":
        going = not is_there or "deletionTimestamp" in asked["metadata"]
        return "" if going else f"may only delete {kind.contents} whose {kind.singular} is being deleted"
    if not kind.content.covers(new, old) or not view.is_in(annotations_of(new).get(TOPOLOGY_ANNOTATION)):
        return f"may only update status, finalizers, topology and the UID of {kind.reference} of {kind.contents}"
    given = new["spec"][kind.reference]
    if given == reference:
        return ""
    binds = not reference.get("uid") and given == {**reference, "uid": (asked.get("metadata") or {}).get("uid")}
    return "" if binds else f"may only set the UID of {kind.reference}, to that of the object that it names"


def _new_content(kind: SnapshotKind, view: NodeView, made: Object) -> str:
    spec, reference = made["spec"], made["spec"][kind.reference]
    if not view.has_content(made):
        return f"may only create {kind.contents} of CSI drivers that are registered on the node, and of its own topology"
    if made["metadata"].get("labels") or made["metadata"].get("ownerReferences"):
        return f"may not set labels and ownerReferences of {kind.contents}"
    if kind is VOLUME_SNAPSHOT and GROUP_HANDLE in annotations_of(made):
        return _member_content(view, made)
    asked = view.find(kind.group, kind.requests, reference.get("name"), reference.get("namespace", ""))
    if not asked or uid_of(asked) != reference.get("uid") or made["metadata"].get("name") != f"{kind.prefix}{reference['uid']}":
        return f"may only create the content of an existing {kind.singular}"
    if asked["spec"]["source"].get(kind.content_name):
        return f"the content of {reference['name']} is pre-provisioned"
    chosen = view.find(kind.group, kind.classes, asked["spec"].get(kind.class_name))
    if chosen.get("driver") != spec["driver"] or spec.get(kind.class_name) != name_of(chosen):
        return f"may only create {kind.contents} of the requested class, with its CSI driver"
    if spec["deletionPolicy"] != chosen["deletionPolicy"]:
        return "deletionPolicy is not that of the class"
    wrong = _foreign_volumes(kind, view, made, asked)
    return wrong or _foreign_secret(kind, made, asked, chosen)


def _foreign_volumes(kind: SnapshotKind, view: NodeView, made: Object, asked: Object) -> str:
    """Return the problem of a snapshot's source volumes: they have to belong to claims in its namespace."""
    source, namespace = made["spec"]["source"], namespace_of(asked)
    handles = source.get("volumeHandles") if kind is GROUP_SNAPSHOT else [source.get("volumeHandle")]
    for handle in handles or [None]:
        volumes = view.indexes.volumes.find((made["spec"]["driver"], handle))
        claims = [volume["spec"].get("claimRef") or {} for volume in volumes if view.has(volume)]
        names = {claim.get("name") for claim in claims if claim.get("namespace") == namespace}
        wanted = asked["spec"]["source"].get("persistentVolumeClaimName")
        if not names or (kind is VOLUME_SNAPSHOT and wanted not in names):
            return f"the volume {handle!r} is not that of the snapshot's source claim"
    return ""


def _foreign_secret(kind: SnapshotKind, made: Object, asked: Object, chosen: Object) -> str:
    word, name, metadata = kind.content_kind.lower(), name_of(made), asked["metadata"]
    words = {f"{word}.name": name, f"{kind.singular}.name": metadata["name"], f"{kind.singular}.namespace": metadata["namespace"]}
    of_kind = csi_secrets.SNAPSHOTTER if kind is VOLUME_SNAPSHOT else csi_secrets.GROUP_SNAPSHOTTER
    try:
        expected = csi_secrets.reference(of_kind, chosen.get("parameters") or {}, words)
    except ValueError as error:
        return str(error)
    same = csi_secrets.for_deletion(kind.content_kind, made) == expected
    return "" if same else "the annotations name another secret than the class does"


def _member_content(view: NodeView, made: Object) -> str:
    """Return the problem of a member's content: the content of its group has to list it."""
    handle, spec = made["metadata"]["annotations"][GROUP_HANDLE], made["spec"]
    for volume in view.indexes.volumes.find((spec["driver"], spec["source"].get("volumeHandle", ""))):
        claimed = (volume["spec"].get("claimRef") or {}).get("namespace")
        if not view.has(volume) or claimed != spec["volumeSnapshotRef"].get("namespace"):
            return "the volume is not that of a claim in the namespace of the snapshot"
    for group in view.indexes.group_contents.find((spec["driver"], handle)):
        members = {info.get("volumeHandle") for info in status_of(group).get("volumeSnapshotInfoList") or ()}
        same_namespace = group["spec"][GROUP_SNAPSHOT.reference].get("namespace") == spec["volumeSnapshotRef"].get("namespace")
        secret = csi_secrets.for_deletion(GROUP_SNAPSHOT.content_kind, group)
        if same_namespace and spec["source"].get("volumeHandle") in members:
            same = csi_secrets.for_deletion(VOLUME_SNAPSHOT.content_kind, made) == secret
            return "" if same else "the annotations name another secret than those of the group"
    return "may only create the content of a member of an existing group snapshot"


def request(kind: SnapshotKind, view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a VolumeSnapshot or a VolumeGroupSnapshot."""
    if operation == "UPDATE":
        return _request_update(kind, view, new, old)
    if kind is GROUP_SNAPSHOT:
        return "may only update volumegroupsnapshots"
    obj = old or new
    owner: Object = next((o for o in owner_references_of(obj) if o["kind"] == "VolumeGroupSnapshot"), {})
    group = view.find(GROUP, GROUP_SNAPSHOT.requests, owner.get("name"), namespace_of(obj))
    if not owner or not group or uid_of(group) != owner["uid"] or not _answers_for(GROUP_SNAPSHOT, view, group):
        return "may only create and delete volumesnapshots that belong to a group snapshot of the node's CSI drivers"
    going = "deletionTimestamp" in group["metadata"]
    return "" if operation == "CREATE" or going else "may only delete volumesnapshots whose group snapshot is being deleted"


def _request_update(kind: SnapshotKind, view: NodeView, new: Object, old: Object) -> str:
    if not kind.request.covers(new, old):
        return f"may only update status, class and finalizers of {kind.requests}"
    named = (old["spec"].get(kind.class_name), new["spec"].get(kind.class_name))
    if named[0] != named[1] and named[0]:
        return f"may not change the class of {kind.requests}"
    return "" if _answers_for(kind, view, old) else f"may only update {kind.requests} of CSI drivers that are registered on the node"


def _answers_for(kind: SnapshotKind, view: NodeView, asked: Object) -> bool:
    """Whether a node is responsible for a snapshot: by its content, else by its source volume, else by its class."""
    name = asked["spec"]["source"].get(kind.content_name) or f"{kind.prefix}{uid_of(asked)}"
    bound = status_of(asked).get(f"bound{kind.content_kind}Name")
    found = view.find(kind.group, kind.contents, bound) or view.find(kind.group, kind.contents, name)
    if found:
        return view.has_content(found)
    claim = view.find("", "persistentvolumeclaims", asked["spec"]["source"].get("persistentVolumeClaimName"), namespace_of(asked))
    volume = view.find("", "persistentvolumes", spec_of(claim).get("volumeName"))
    if volume:
        return view.has(volume) and any(view.replaces_sidecars(driver) for driver, _ in volume_handle(volume))
    chosen = view.find(kind.group, kind.classes, asked["spec"].get(kind.class_name))
    return "deletionTimestamp" in asked["metadata"] or not chosen or view.replaces_sidecars(chosen["driver"])


def snapshot_class(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Refuse writes to classes: they name the secrets that drivers receive."""
    return "may only read snapshot classes"
