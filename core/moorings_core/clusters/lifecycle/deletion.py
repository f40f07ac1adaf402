"""`moorings cluster delete`. It needs only the file."""

import asyncio
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.client.admin_client import connected
from moorings_core.client.cloud_view import ingress_of
from moorings_core.client.drain import read_placement
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NAMESPACES, PERSISTENT_VOLUME_CLAIMS, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName, Waiver
from moorings_core.ports.machines import SERVER
from moorings_core.ports.objects import Key, Object, key_of, uid_of
from moorings_core.ports.provisioning import MachineState

from .cloud_deletion import CloudDeletion
from .cluster_text import ClusterFile
from .host_deletion import HostDeletion
from .session import Options, Session, open_session

Confirm = Callable[[], None]
"""Returns if the user agrees, and raises otherwise"""
API_SECONDS = 15.0


async def delete(file: ClusterFile, review: Review, confirm: Confirm, *, delete_data: bool, waivers: Collection[Waiver] = ()) -> None:
    """Delete a cluster, or what is left of it. delete_data: also its volumes, or its disks and its bucket. Raises MooringsError."""
    async with open_session(file, Options(timeout=API_SECONDS, dry_run=review.dry_run)) as session:
        cloud = session.cloud
        deletion = CloudDeletion(session, cloud, delete_data=delete_data) if cloud else HostDeletion(session, delete_data=delete_data)
        steps = await deletion.plan()
        if deletion.has_cluster:
            objects = await objects_step(
                session.files.kubeconfig,
                session.uid,
                deletes_data=delete_data,
                deletes_machines=bool(cloud),
                classes_at_risk=_classes_at_risk(session),
            )
            steps = [replace(objects, waivers=waivers), *steps]
        plan = Plan(f"cluster {file.config.name}", steps, unchanged="")
        review.show(plan)
        plan.require_possible("nothing was deleted")
        if steps:
            if review.dry_run:
                return
            confirm()
        if not review.dry_run:
            await deletion.run()
        review.report(deletion.outcome())


def _classes_at_risk(session: Session) -> list[str]:
    """Return the classes that are not the cloud's disks. Once the servers go, the deletion has been accepted and is only repeated."""
    machines = session.cloud.machines.values() if session.cloud else ()
    if not any(SERVER in machine.roles and machine.state != MachineState.DELETING for machine in machines):
        return []
    return [entry.name for entry in session.config.storage if entry.backend != session.config.cloud.backend]


async def objects_step(
    kubeconfig: Path, uid: str, *, deletes_data: bool, deletes_machines: bool, classes_at_risk: Sequence[str]
) -> PlanStep:
    """Return the step that says what is lost with the cluster of a UID. Its API names the objects if it answers.

    classes_at_risk: stand for the local volumes if the API is silent.
    """
    notes = ["the data of all volumes is deleted"]
    if not deletes_data:
        kept = "data disks are kept, but not the volumes on the machines' own disks" if deletes_machines else "the data of volumes is kept"
        notes = [f"{kept}; --delete-data deletes all"]
    losses = [Loss(LossKind.FUNCTION, "all workloads")]
    try:
        async with asyncio.timeout(API_SECONDS):
            found = await connected(kubeconfig, partial(_forecast, uid=uid, deletes_data=deletes_data, deletes_machines=deletes_machines))
        losses += found.losses
        notes += found.notes
    except (MooringsError, OSError):
        notes.append("Services and claims are not named, because the API does not answer this machine")
        if classes_at_risk and not deletes_data:
            classes = [ObjectName("StorageClass", "", name) for name in classes_at_risk]
            losses.append(Loss(LossKind.DATA, "any data on the machines' own disks in the classes", classes, waiver=Waiver.ALLOW_DATA_LOSS))
    return PlanStep("objects", f"of the cluster {uid}", Method.DELETE, losses=losses, notes=notes)


async def _forecast(client: Client, *, uid: str, deletes_data: bool, deletes_machines: bool) -> Forecast:
    if uid_of(await client.get(NAMESPACES, "kube-system")) != uid:
        raise MooringsError("the kubeconfig leads to another cluster")
    claims = await all_of(client, PERSISTENT_VOLUME_CLAIMS)
    lost: list[ObjectName] = []
    if deletes_data:
        lost = [ObjectName.of("PersistentVolumeClaim", claim) for claim in claims]
    elif deletes_machines:
        placement = await read_placement(client)
        lost = placement.data_on(placement.nodes)
    services = [ObjectName.of("Service", service) for service in await all_of(client, SERVICES) if ingress_of(service)]
    waiver = None if deletes_data else Waiver.ALLOW_DATA_LOSS
    losses = [Loss(LossKind.ADDRESS, "the addresses of", services), Loss(LossKind.DATA, "the data of", lost, waiver=waiver)]
    return Forecast([loss for loss in losses if loss.objects], notes=_kept_volumes(claims, lost))


def _kept_volumes(claims: Sequence[Object], lost: Sequence[ObjectName]) -> list[str]:
    """Disks are named after their volumes, and only the API knows the claim of each."""
    lost_claims = {Key(name.namespace, name.name) for name in lost if name.kind == "PersistentVolumeClaim"}
    volumes = {key_of(claim): claim["spec"].get("volumeName") for claim in claims}
    return [f"the volume of {key} is {volume}" for key, volume in volumes.items() if volume and key not in lost_claims]
