"""Replaces and deletes the StorageClasses and CSIDrivers of a swap. Only an object that was examined is deleted, never a namesake."""

from contextlib import suppress

from moorings_core.base.component_helpers import class_secrets
from moorings_core.base.component_helpers.storage_class import DEFAULT, is_default
from moorings_core.client.lookup import delete_exactly, find
from moorings_core.client.resources import CSI_DRIVERS, STORAGE_CLASSES
from moorings_core.config.storage_choice import OF_CLASS
from moorings_core.kubernetes.api.bootstrap import DEFAULT_CLASS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of
from moorings_core.swaps.backend_swap import SwapFailed

from .class_plan import CARRIED_OVER, OF_VOLUMES, differing_fields

FORMER_CLASS = "storage.moorings.dev/former-class"
"""Label of the StorageClass that a swap has kept of the driver before, so that its snapshots can be restored"""
HELPER_LABELS = {"former": FORMER_CLASS, "next": "storage.moorings.dev/trial-class"}
"""The classes that a swap makes for itself: the suffix of each one's name, and the label that marks it"""


def as_manifest(live: Object | None) -> Object:
    """Return an object as it can be created again; nothing for a missing one."""
    if live is None:
        return {}
    return live | {"metadata": {field: value for field, value in live["metadata"].items() if field in ("name", "labels", "annotations")}}


def _label(suffix: str) -> str:
    """A suffix may be numbered, as in former-2."""
    return HELPER_LABELS[suffix.partition("-")[0]]


async def find_helper(client: Client, name: str, suffix: str) -> Object | None:
    """Return a helper class. Raises SwapFailed if a user's class has its name."""
    helper = await find(client, STORAGE_CLASSES, f"{name}-{suffix}")
    if helper is not None and _label(suffix) not in labels_of(helper):
        raise SwapFailed(
            f"the swap of class {name} needs the name {name}-{suffix}, which another StorageClass has: rename or delete that one"
        )
    return helper


async def put_helper(client: Client, original: Object, suffix: str) -> Object:
    """Make a helper class a copy of another class, and return it. Raises SwapFailed, ApiError."""
    name = name_of(original)
    metadata: Object = {"name": f"{name}-{suffix}", "labels": {_label(suffix): "true"}}
    if keys := annotations_of(original).get(class_secrets.KEYS):
        metadata["annotations"] = {class_secrets.KEYS: keys}
    helper = original | {"metadata": metadata}
    await put_class(client, helper, await find_helper(client, name, suffix))
    return helper


async def delete_helper(client: Client, name: str, suffix: str) -> None:
    """Delete a helper class; a user's class of its name stays. Raises ApiError."""
    with suppress(SwapFailed):
        if helper := await find_helper(client, name, suffix):
            await delete_exactly(client, STORAGE_CLASSES, helper)


async def put_class(client: Client, wanted: Object, replaced: Object | None) -> None:
    """Create a class, which is immutable, in place of one that makes volumes as `replaced` does. Raises SwapFailed, ApiError."""
    name = name_of(wanted)
    live = await find(client, STORAGE_CLASSES, name)
    if live is not None and differing_fields(live, wanted, (*OF_VOLUMES, *OF_CLASS, *CARRIED_OVER)):
        if differing_fields(live, wanted, OF_VOLUMES) and differing_fields(live, replaced or {}, OF_VOLUMES):
            raise SwapFailed(f"something else has changed StorageClass {name} during the swap: `kubectl get storageclass {name} -o yaml`")
        await delete_exactly(client, STORAGE_CLASSES, live)
        live = None
    if live is None:
        await client.create(STORAGE_CLASSES, wanted)
        return
    # A server that starts while the class is missing creates it from the file, without the user's metadata.
    await client.patch(STORAGE_CLASSES, name, "", {"metadata": wanted["metadata"]})
    if is_default(live) != is_default(wanted):
        await mark_default(client, name, default=is_default(wanted))


async def remove_class(client: Client, name: str, provisioner: str) -> None:
    """Delete a class if it has a provisioner. Raises ApiError."""
    live = await find(client, STORAGE_CLASSES, name)
    if live is not None and live["provisioner"] == provisioner:
        await delete_exactly(client, STORAGE_CLASSES, live)


async def mark_default(client: Client, name: str, *, default: bool) -> None:
    """Make a class the default, or an ordinary one. Raises ApiError."""
    annotations = dict.fromkeys(DEFAULT) | {DEFAULT_CLASS: "true" if default else None}
    with suppress(NotFound):
        await client.patch(STORAGE_CLASSES, name, "", {"metadata": {"annotations": annotations}})


async def put_csi_driver(client: Client, wanted: Object) -> None:
    """Create or change a CSIDriver; attachRequired is immutable. Raises ApiError."""
    name = name_of(wanted)
    live = await find(client, CSI_DRIVERS, name)
    if live is not None and live["spec"]["attachRequired"] == wanted["spec"]["attachRequired"]:
        await client.patch(CSI_DRIVERS, name, "", {"spec": {"storageCapacity": wanted["spec"]["storageCapacity"]}})
        return
    if live is not None:
        await delete_exactly(client, CSI_DRIVERS, live)
    await client.create(CSI_DRIVERS, wanted)
