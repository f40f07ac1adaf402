"""CSI secrets: which ones a driver receives, by a class' parameters csi.storage.k8s.io/KIND-secret-name and -namespace, with templates.

In a name ${pv.name}, ${pvc.namespace}, ${pvc.name} and ${pvc.annotations['KEY']} stand for what they say, in a namespace only the
first two. Source: external-provisioner, getSecretReference; external-snapshotter, GetSecretReference.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from moorings_core.ports.objects import Key, Object, annotations_of, name_of

PREFIX = "csi.storage.k8s.io/"
PROVISIONER = "provisioner"
SNAPSHOTTER = "snapshotter"
GROUP_SNAPSHOTTER = "group-snapshotter"
SNAPSHOTTER_LIST = "snapshotter-list"
"""The secret of requests about one snapshot; not stored anywhere, but found by the class each time"""
IN_NAMESPACES = (
    "pv.name",
    "pvc.namespace",
    "volumesnapshotcontent.name",
    "volumesnapshot.namespace",
    "volumegroupsnapshotcontent.name",
    "volumegroupsnapshot.namespace",
)
"""The words that may stand in the template of a namespace"""
OF_VOLUMES = {
    "controller-publish": "controllerPublishSecretRef",
    "node-stage": "nodeStageSecretRef",
    "node-publish": "nodePublishSecretRef",
    "controller-expand": "controllerExpandSecretRef",
    "node-expand": "nodeExpandSecretRef",
}
"""Kind to the field of a volume's source that keeps it"""
DELETION = {
    "PersistentVolume": "volume.kubernetes.io/provisioner-deletion-secret-",
    "VolumeSnapshotContent": "snapshot.storage.kubernetes.io/deletion-secret-",
    "VolumeGroupSnapshotContent": "groupsnapshot.storage.kubernetes.io/deletion-secret-",
}
"""Prefix of the annotations that hold the deletion secret: with "name" and "namespace" appended."""
_VARIABLE = re.compile(r"\$\{([^${}]*)\}")
_LABEL = re.compile(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")
_SUBDOMAIN = re.compile(r"(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*")


def reference(kind: str, parameters: Mapping[str, str], words: Mapping[str, str]) -> Key | None:
    """Return the secret of a kind that a class' parameters name, None where they name none. Raises ValueError with what is wrong.

    words: what may stand in templates, e.g. {"pvc.name": "data"}.
    """
    name, namespace = (parameters.get(f"{PREFIX}{kind}-secret-{part}") for part in ("name", "namespace"))
    if not name and not namespace:
        return None
    if not name or not namespace:
        raise ValueError(f"only one of name and namespace of the {kind} secret is given: both must be")
    places = {word: value for word, value in words.items() if word in IN_NAMESPACES}
    found = Key(_filled(namespace, places, kind), _filled(name, words, kind))
    if not _LABEL.fullmatch(found.namespace) or not _SUBDOMAIN.fullmatch(found.name):
        raise ValueError(f"the {kind} secret {found} is not a valid Secret name")
    return found


def of_claim(kind: str, parameters: Mapping[str, str], claim: Object) -> Key | None:
    """Return the secret of a kind for the volume of a claim. Raises ValueError."""
    return reference(kind, parameters, template_variables(claim))


def template_variables(claim: Object) -> dict[str, str]:
    """Return the template variables of a claim and its volume."""
    metadata = claim["metadata"]
    words = {"pv.name": f"pvc-{metadata['uid']}", "pvc.name": metadata["name"], "pvc.namespace": metadata["namespace"]}
    return words | {f"pvc.annotations['{key}']": value for key, value in (metadata.get("annotations") or {}).items()}


def deletion_annotations(kind: str, secret: Key | None) -> dict[str, str]:
    """Return the annotations that record the deletion secret of an object of a kind."""
    if secret is None:
        return {}
    prefix = DELETION[kind]
    return {f"{prefix}name": secret.name, f"{prefix}namespace": secret.namespace}


def for_deletion(kind: str, obj: Object) -> Key | None:
    """Return the deletion secret that an object's annotations record."""
    annotations, prefix = annotations_of(obj), DELETION[kind]
    name = annotations.get(f"{prefix}name")
    return Key(annotations.get(f"{prefix}namespace", ""), name) if name else None


def for_listing(content: Object, parameters: Mapping[str, str]) -> Key | None:
    """Return the secret for listing the snapshot of a content, by the parameters of its class. Raises ValueError."""
    return reference(SNAPSHOTTER_LIST, parameters, {"volumesnapshotcontent.name": name_of(content)})


def of_volume(volume: Object, field: str) -> Key | None:
    """Return the secret that a field of a PersistentVolume's source names."""
    found = (volume["spec"].get("csi") or {}).get(field) or {}
    return Key(found.get("namespace", ""), found["name"]) if found.get("name") else None


def secrets_of_volume(volume: Object) -> Iterator[Key]:
    """Yield every secret that a PersistentVolume names."""
    for field in OF_VOLUMES.values():
        secret = of_volume(volume, field)
        if secret is not None:
            yield secret
    secret = for_deletion("PersistentVolume", volume)
    if secret is not None:
        yield secret


def _filled(template: str, words: Mapping[str, str], kind: str) -> str:
    def word(match: re.Match[str]) -> str:
        if match[1] not in words:
            raise ValueError(f"the {kind} secret's template {template!r} has {match[0]}, which has no value here")
        return words[match[1]]

    return _VARIABLE.sub(word, template)
