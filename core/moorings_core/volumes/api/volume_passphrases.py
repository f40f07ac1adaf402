"""Admission plugin VolumePassphrases: a passphrase stays for as long as a volume or a snapshot needs it.

This also holds in a namespace that is being deleted. Its controller retries, so the Secret goes after the last volume.
"""

from collections.abc import Iterator
from contextlib import suppress

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.csi_volumes import identity_of
from moorings_core.base.component_helpers.storage_class import encrypts, noted_parameters
from moorings_core.client.resources import PERSISTENT_VOLUMES, STORAGE_CLASSES, VOLUME_SNAPSHOT_CONTENTS
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.plugin import ClusterView, PluginStep
from moorings_core.ports.objects import Key, Object, Resource, annotation_of, annotations_of, name_of

PLUGIN = "VolumePassphrases"
PASSPHRASE = "encryptionPassphrase"
UNPROTECTED = "storage.moorings.dev/allow-passphrase-loss"
"""Annotation of a Secret: with `true`, it can be changed and deleted"""
NEEDS = "storage.moorings.dev/passphrase-secret"
"""Annotation of a VolumeSnapshotContent: the Secret of its volume, which it may outlive"""


def note_secret(cluster: ClusterView, a: Attributes) -> None:
    """Annotate a new snapshot with the Secret of its volume."""
    source = _source(a.new)
    for volume in _all(cluster, PERSISTENT_VOLUMES):
        if identity_of(volume) == source and (secret := _secret_of(volume)):
            a.new["metadata"]["annotations"] = {**annotations_of(a.new), NEEDS: str(secret)}


def protect_passphrase(cluster: ClusterView, a: Attributes) -> None:
    """Refuse to delete or change a passphrase that is needed. Raises Forbidden."""
    if a.old is None or not _passphrase(a.old) or annotation_of(a.old, UNPROTECTED) == "true":
        return
    if a.object is not None and _passphrase(a.object) == _passphrase(a.old):
        return
    if dependents := sorted(_dependents(cluster, a.key)):
        others = f" and {len(dependents) - 1} more" if len(dependents) > 1 else ""
        raise a.forbidden(
            f"{dependents[0]}{others} can't be decrypted without this {PASSPHRASE}: delete them first, or keep a copy of it and run "
            f"`kubectl annotate secret {a.key.name} -n {a.key.namespace} {UNPROTECTED}=true`"
        )


def _dependents(cluster: ClusterView, secret: Key) -> Iterator[str]:
    volumes = _all(cluster, PERSISTENT_VOLUMES)
    for volume in volumes:
        if _secret_of(volume) == secret:
            yield f"PersistentVolume {name_of(volume)}"
    handles = set(map(identity_of, volumes))
    classes = _all(cluster, STORAGE_CLASSES)
    for content in _all(cluster, VOLUME_SNAPSHOT_CONTENTS):
        if noted := annotation_of(content, NEEDS):
            is_needed = noted == str(secret)
        else:
            is_needed = _source(content) not in handles and secret in _possible_secrets(content, classes)
        if is_needed:
            yield f"VolumeSnapshotContent {name_of(content)}"


def _possible_secrets(content: Object, classes: list[Object]) -> Iterator[Key | None]:
    """A snapshot of an earlier release whose volume is gone may be of any encrypted class of its driver."""
    variables = {"pvc.namespace": content["spec"]["volumeSnapshotRef"].get("namespace", "")}
    for storage_class in classes:
        parameters = storage_class.get("parameters") or {}
        if storage_class["provisioner"] == content["spec"]["driver"] and encrypts(parameters):
            with suppress(ValueError):
                yield csi_secrets.reference("node-stage", parameters, variables)


def _secret_of(volume: Object) -> Key | None:
    """Ceph's Secret also serves volumes that are known to be unencrypted."""
    parameters = noted_parameters(volume)
    if parameters is not None and not encrypts(parameters):
        return None
    return csi_secrets.of_volume(volume, "nodeStageSecretRef")


def _passphrase(secret: Object) -> str:
    return str((secret.get("data") or {}).get(PASSPHRASE) or "")


def _source(content: Object) -> tuple[str, str] | None:
    """A new content has not been validated yet."""
    try:
        return content["spec"]["driver"], content["spec"]["source"]["volumeHandle"]
    except (KeyError, TypeError):
        return None


def _all(cluster: ClusterView, resource: Resource) -> list[Object]:
    return [stored.object for stored in cluster.cache.collection(resource.group, resource.plural).select()]


MUTATE = (PluginStep(PLUGIN, note_secret, ("CREATE",), (VOLUME_SNAPSHOT_CONTENTS.group, VOLUME_SNAPSHOT_CONTENTS.plural)),)
VALIDATE = (PluginStep(PLUGIN, protect_passphrase, ("UPDATE", "DELETE"), ("", "secrets")),)
