"""Removes a run's objects and volumes. The anchor goes last, so the next run finishes a cleanup that was cut short."""

from collections.abc import Mapping, Sequence
from contextlib import suppress

from moorings_core.client.lookup import delete_exactly
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import INGRESSES, NETWORK_POLICIES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, NotFound
from moorings_core.ports.findings import Failed, Failure
from moorings_core.ports.objects import Object, Resource, annotations_of, name_of, namespace_of, uid_of

from .waiting import attempts, together
from .workspace import Workspace

CLAIM = "claim.check.moorings.dev/"
"""With a claim's UID, an annotation of the anchor; its value is the claim's creation time"""
PROVISIONER = "volume.kubernetes.io/storage-provisioner"
SELECTED_NODE = "volume.kubernetes.io/selected-node"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
PROVISIONING_SECONDS = 15.0


async def clean_up(workspace: Workspace, timeout: float) -> None:
    """Return when everything is gone. Raises Failed, ApiError."""
    client = workspace.client
    await workspace.finish_creations()
    with suppress(NotFound):  # the anchor: it was never created, or another run has finished this cleanup
        workspace.anchor = await client.get(workspace.anchor_resource, workspace.name, workspace.anchor_namespace)
        kinds = (INGRESSES, SERVICES, NETWORK_POLICIES, PODS)
        objects = [(kind, item) for kind in kinds for item in await _owned(workspace, kind)]
        await together([*(remove(client, kind, item, timeout) for kind, item in objects), _remove_volumes(workspace, timeout)])
        await remove(client, workspace.anchor_resource, workspace.anchor, timeout)


async def remove(client: Client, resource: Resource, item: Object, timeout: float) -> None:
    """Delete an object by its UID, and wait until it is gone. Raises Failed."""
    await delete_exactly(client, resource, item)
    await _until_gone(client, resource, item, timeout)


def is_provisioned_for(volume: Object, claims: Mapping[str, str]) -> bool:
    """Whether a volume was created for one of the claims (UID -> creation time), rather than just bound to it."""
    metadata = volume["metadata"]
    claim_created = claims.get((volume["spec"].get("claimRef") or {}).get("uid", ""))
    return bool(claim_created and PROVISIONED_BY in (metadata.get("annotations") or {}) and metadata["creationTimestamp"] >= claim_created)


async def _owned(workspace: Workspace, resource: Resource) -> Sequence[Object]:
    try:
        return await workspace.owned(resource)
    except Forbidden:
        return ()  # a user may lack the rights of a check that was left out; the garbage collector follows the anchor in any case


async def _remove_volumes(workspace: Workspace, timeout: float) -> None:
    client = workspace.client
    # A volume of a Retain class that appears after its claim has gone would stay.
    async for _ in attempts(min(timeout, PROVISIONING_SECONDS)):
        claims = await _owned(workspace, PERSISTENT_VOLUME_CLAIMS)
        if not any(map(_is_being_provisioned, claims)):
            break
    notes = {CLAIM + uid_of(claim): claim["metadata"]["creationTimestamp"] for claim in claims}
    if notes:
        await workspace.annotate(notes)
    await together(remove(client, PERSISTENT_VOLUME_CLAIMS, claim, timeout) for claim in claims)
    notes |= workspace.anchor["metadata"]["annotations"]
    if created := {key.removeprefix(CLAIM): time for key, time in notes.items() if key.startswith(CLAIM)}:
        volumes = [
            volume
            async for volume in pages_of(client, PERSISTENT_VOLUMES)
            if is_provisioned_for(volume, created) and _names_claim_of(volume, workspace)
        ]
        await together(_reclaim(client, volume, timeout) for volume in volumes)


def _names_claim_of(volume: Object, workspace: Workspace) -> bool:
    """Whoever may write a Lease can write its notes, so they alone must not get a volume deleted."""
    claim = volume["spec"]["claimRef"]
    return bool(claim["namespace"] == workspace.namespace and claim["name"].startswith(f"{workspace.name}-"))


def _is_being_provisioned(claim: Object) -> bool:
    annotations = annotations_of(claim)
    return not claim["spec"].get("volumeName") and (PROVISIONER in annotations or SELECTED_NODE in annotations)


async def _reclaim(client: Client, volume: Object, timeout: float) -> None:
    """Have the driver delete a volume: deleting the object would leave its data."""
    if volume["spec"]["persistentVolumeReclaimPolicy"] != "Delete":
        patch = [
            {"op": "test", "path": "/spec/claimRef/uid", "value": volume["spec"]["claimRef"]["uid"]},
            {"op": "replace", "path": "/spec/persistentVolumeReclaimPolicy", "value": "Delete"},
        ]
        with suppress(NotFound):
            await client.patch(PERSISTENT_VOLUMES, name_of(volume), "", patch, type="json")
    await _until_gone(client, PERSISTENT_VOLUMES, volume, timeout)


async def _until_gone(client: Client, resource: Resource, item: Object, timeout: float) -> None:
    name = name_of(item)
    with suppress(NotFound):
        async for _ in attempts(timeout):
            await client.get(resource, name, namespace_of(item))
        cause = "its node, driver or controller is not working; a later check removes what is left"
        raise Failed.at(Failure(f"deleting {resource.kind} {name}", f"still there after {timeout:g} s", cause))
