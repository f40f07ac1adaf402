"""A Node's status.volumesAttached, from its VolumeAttachments. Pure.

Upstream's kubelet mounts only what is listed, so a volume leaves the list when detaching begins.
Source: RemoveVolumeFromReportAsAttached in the reconciler of upstream's attach/detach controller.
"""

from collections.abc import Collection, Sequence

from moorings_core.base.component_helpers.csi_names import attachment_name, unique_name
from moorings_core.client.resources import NODES, PERSISTENT_VOLUMES, VOLUME_ATTACHMENTS
from moorings_core.kubernetes.controllers.framework import Intent, View
from moorings_core.ports.client import Patch
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, is_deleting, name_of, status_of

CSI_PREFIX = "kubernetes.io/csi/"


def listed(node: Object | None) -> Sequence[Object]:
    """Return the entries that a Node has."""
    return status_of(node or {}).get("volumesAttached") or ()


def plan(node: Object, view: View) -> tuple[list[Intent], list[Object]]:
    """Return the write that corrects a Node's list, if any, and the PersistentVolumes that it adds."""
    name = name_of(node)
    attachments = {name_of(each): each for each in view.by_index(VOLUME_ATTACHMENTS, "node", name) if _is_usable(each)}
    kept = {each["name"]: each for each in listed(node) if _belongs(each["name"], name, attachments)}
    new = {key: each for key, each in _volumes(attachments.values(), view).items() if key not in kept and _belongs(key, name, attachments)}
    if not new and len(kept) == len(listed(node)):
        return [], []
    entries = kept | {key: {"name": key, "devicePath": ""} for key in new}
    patch = {"status": {"volumesAttached": [entries[key] for key in sorted(entries)] or None}}
    return [Intent(Patch(NODES, "", name, patch, subresource="status"), ignored_errors=(NotFound,))], list(new.values())


def _is_usable(attachment: Object) -> bool:
    return bool(attachment.get("status", {}).get("attached")) and not is_deleting(attachment)


def _belongs(entry: str, node: str, attachments: Collection[str]) -> bool:
    """Decided by names alone, as the PersistentVolume may be gone. Entries of other plugins are kept."""
    driver, _, handle = entry.removeprefix(CSI_PREFIX).partition("^")
    return not entry.startswith(CSI_PREFIX) or attachment_name(driver, handle, node) in attachments


def _volumes(attachments: Collection[Object], view: View) -> dict[str, Object]:
    found = (view.get(PERSISTENT_VOLUMES, each["spec"]["source"].get("persistentVolumeName") or "") for each in attachments)
    return {unique_name(csi["driver"], csi["volumeHandle"]): each for each in found if each and (csi := each["spec"].get("csi"))}
