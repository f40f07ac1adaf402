"""How the real class, CSIDriver and volumes differ from an entry of `storage`. `apply` and the swap judge by the same rules."""

import json
from collections.abc import Iterable
from contextlib import suppress
from typing import NamedTuple

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.storage_class import MADE_WITH, class_of, is_default, noted_parameters
from moorings_core.base.component_helpers.volume_marks import move_of
from moorings_core.client.lookup import find
from moorings_core.client.resources import CSI_DRIVERS, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from moorings_core.config.storage_choice import OF_CLASS, OF_CSI_DRIVER
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.kubernetes.csi_sidecars.class_parameters import fs_type_of
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, annotation_of, is_deleting, key_of, name_of
from moorings_core.swaps.backend_swap import Status
from moorings_core.volumes.controllers.moves.preflight import is_ephemeral
from moorings_core.volumes.planning.cluster_view import listed
from moorings_core.volumes.volume_moves import RETURNED

from .class_plan import OF_VOLUMES, class_change, differing_fields


class BoundClaim(NamedTuple):
    """A claim with its volume."""

    claim: Object
    volume: Object

    def is_movable(self, *, returned: bool) -> bool:
        """Whether a swap moves it. returned: also if a user has gone back to this volume."""
        return not is_ephemeral(self.claim) and (returned or not annotation_of(self.volume, RETURNED))


async def differences(client: Client, entry: StorageConfig) -> list[str]:
    """Return what a swap to an entry would change in the cluster's objects. Raises ApiError."""
    live = await find(client, STORAGE_CLASSES, entry.name)
    if live is None:
        return [f"StorageClass {entry.name} is missing"]
    wanted = class_change(entry, entry, live).wanted
    fields = differing_fields(live, wanted, (*OF_VOLUMES, *OF_CLASS))
    lines = [f"StorageClass {entry.name} has {field} {json.dumps(live.get(field))}" for field in fields]
    if is_default(live) != entry.default:
        lines.append(f"StorageClass {entry.name} is {'not ' if entry.default else ''}the default")
    lines += _of_csi_driver(entry, await find(client, CSI_DRIVERS, wanted["provisioner"]))
    for bound in await stale_claims(client, wanted, live):
        if bound.is_movable(returned=False):
            made = f"{driver_of(bound.volume) or 'no CSI driver'} with {json.dumps(made_with(bound.volume, live))}"
            lines.append(f"the volume of {key_of(bound.claim)} was created by {made}")
    return lines


def moves_have_begun(status: Status) -> bool:
    """Whether a swap has changed its class and waits for volumes to move."""
    return bool(status.get("state", {}).get("moves"))


async def stale_claims(client: Client, wanted: Object, live: Object | None) -> list[BoundClaim]:
    """Return the claims of a class whose volumes are not as `wanted` makes them, by namespace and name. Raises ApiError."""
    stale = [volume for volume in await volumes_of(client, name_of(wanted)) if is_stale(volume, wanted, live)]
    return bound_claims(await listed(client, PERSISTENT_VOLUME_CLAIMS), stale) if stale else []


def is_stale(volume: Object, wanted: Object, live: Object | None) -> bool:
    """Whether a volume of a class is not as `wanted` makes them."""
    return bool(driver_of(volume) != wanted["provisioner"] or made_with(volume, live or wanted) != (wanted.get("parameters") or {}))


def bound_claims(claims: Iterable[Object], volumes: Iterable[Object]) -> list[BoundClaim]:
    """Return the users' claims that have one of some volumes, by namespace and name."""
    by_name = {name_of(volume): volume for volume in volumes}
    return [
        BoundClaim(claim, by_name[claim["spec"]["volumeName"]])
        for claim in sorted(claims, key=key_of)
        if claim["spec"].get("volumeName") in by_name and not move_of(claim) and not is_deleting(claim)
    ]


async def volumes_of(client: Client, name: str) -> list[Object]:
    """Return the volumes of a class. Raises ApiError."""
    return [volume for volume in await listed(client, PERSISTENT_VOLUMES) if class_of(volume) == name]


def made_with(volume: Object, live: Object) -> dict[str, str]:
    """Return the class parameters that made a volume.

    Without a note they are those of its live class, because classes are immutable and a swap notes all volumes before it replaces
    one. Where the class was replaced by other means, only the file system that the volume names can show that.
    """
    if (noted := noted_parameters(volume)) is not None:
        return noted
    parameters = dict(live.get("parameters") or {})
    fs_type = (volume["spec"].get("csi") or {}).get("fsType", "")
    shows_fs_type = fs_type or (annotation_of(volume, "pv.kubernetes.io/provisioned-by") and volume["spec"].get("volumeMode") != "Block")
    if not shows_fs_type or fs_type_of(parameters) in ("", fs_type):
        return parameters
    others = {name: value for name, value in parameters.items() if not fs_type_of({name: value})}
    return others | ({"fsType": fs_type} if fs_type else {})


async def note_parameters(client: Client, name: str) -> None:
    """Write the note on the volumes of a class that lack it: those of earlier releases and other provisioners. Raises ApiError."""
    live = await find(client, STORAGE_CLASSES, name)
    if live is None:
        return
    for volume in await volumes_of(client, name):
        if not annotation_of(volume, MADE_WITH):
            await annotate_volume(client, volume, {MADE_WITH: json.dumps(made_with(volume, live), sort_keys=True)})


async def annotate_volume(client: Client, volume: Object, annotations: dict[str, str]) -> None:
    """Annotate a volume unless it is gone. Raises ApiError."""
    with suppress(NotFound):
        await client.patch(PERSISTENT_VOLUMES, name_of(volume), "", {"metadata": {"annotations": annotations}})


def _of_csi_driver(entry: StorageConfig, live: Object | None) -> list[str]:
    wanted = storage_objects(entry)[1][1]
    subject = f"CSIDriver {name_of(wanted)}"
    if live is None:
        return [f"{subject} is missing"]
    fields = differing_fields(live["spec"], wanted["spec"], [field for name, field in OF_CSI_DRIVER.items() if name in entry.parameters])
    return [f"{subject} has {field} {json.dumps(live['spec'].get(field))}" for field in fields]
