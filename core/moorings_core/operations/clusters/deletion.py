"""`moorings cluster delete`. It needs only the file. Servers go first, because they would create load balancers and disks again."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import replace
from functools import partial

from moorings_core.operations.swapping import Say
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.ports.machines import SERVER
from moorings_core.ports.provisioning import MachineState
from moorings_core.terminal.plan_review import Review
from moorings_core.terminal.plans import Method, Plan, PlanStep
from moorings_core.terminal.progress import say, step
from moorings_core.threads import in_thread

from . import host_setup
from .cloud_machines import CloudMachines
from .cluster_text import ClusterFile
from .deletion_losses import objects_step
from .errors import Refused, StepFailed, listing
from .hosts import Host, Target, by_name, servers_of
from .inventory import read_inventory
from .local_files import directories_of
from .parallel import for_all
from .preflight import foreign_reason
from .session import Options, Session, Survey, open_session

Confirm = Callable[[], None]
"""Returns if the user agrees, and raises otherwise"""
Proceed = Callable[[Sequence[PlanStep]], Awaitable[bool]]
"""Shows the plan, and returns whether to carry it out"""
DATA_KINDS = ("disk", "volume", "snapshot")
API_SECONDS = 15.0


async def delete(file: ClusterFile, review: Review, confirm: Confirm, *, delete_data: bool, waivers: Collection[Waiver] = ()) -> None:
    """Delete a cluster, or what is left of it. delete_data: also its volumes, or its disks in the cloud. Raises MooringsError."""
    async with open_session(file, Options(timeout=API_SECONDS, dry_run=review.dry_run)) as session:

        async def proceed(steps: Sequence[PlanStep]) -> bool:
            if steps:
                kubeconfig = session.files.kubeconfig
                objects = await objects_step(
                    kubeconfig,
                    session.uid,
                    deletes_data=delete_data,
                    deletes_machines=bool(session.cloud),
                    classes_at_risk=_classes_at_risk(session),
                )
                steps = [replace(objects, waivers=waivers), *steps]
            plan = Plan(f"cluster {file.config.name}", steps, unchanged="")
            review.show(plan)
            plan.require_possible("nothing was deleted")
            if steps and not review.dry_run:
                confirm()
            return not review.dry_run

        if session.cloud:
            await _delete_in_cloud(session, session.cloud, review.report, proceed, delete_disks=delete_data)
        else:
            await _delete_on_hosts(session, review.report, proceed, delete_data=delete_data)


def _classes_at_risk(session: Session) -> list[str]:
    """Return the classes that are not the cloud's disks. Once the servers go, the deletion has been accepted and is only repeated."""
    machines = session.cloud.machines.values() if session.cloud else ()
    if not any(SERVER in machine.roles and machine.state != MachineState.DELETING for machine in machines):
        return []
    return [entry.name for entry in session.config.storage if entry.backend != session.config.cloud.backend]


async def _delete_in_cloud(session: Session, cloud: CloudMachines, show: Say, proceed: Proceed, *, delete_disks: bool) -> None:
    if not cloud.exists:
        await proceed([])
        show(f"the cloud has no cluster {session.config.name}; data disks that an earlier deletion has kept may remain")
        for directory in directories_of(session.config.name):
            show(
                f"but {directory} belongs to a cluster with that name: if it still runs, check the region, the project and your credentials"
            )
        say("docs/reference/deletion.md says how to delete kept disks")
        return
    machines = sorted(cloud.machines.values(), key=lambda machine: machine.name)
    resources = await in_thread(cloud.provisioner.resources)
    steps = [PlanStep(f"machine {machine.name}", machine.zone, Method.DELETE) for machine in machines]
    for resource in resources:
        is_kept = resource.kind in DATA_KINDS and not delete_disks
        steps.append(PlanStep(f"{resource.kind} {resource.name}", resource.detail, Method.KEEP if is_kept else Method.DELETE))
    if not await proceed(steps or [PlanStep("leftovers", "of an earlier deletion", Method.DELETE)]):
        return
    await cloud.delete("deleting servers", [machine for machine in machines if SERVER in machine.roles])
    # Listed again: a server may have replaced a machine meanwhile.
    await cloud.delete("deleting nodes", await in_thread(cloud.provisioner.machines))
    if remaining := await in_thread(cloud.provisioner.machines):
        raise StepFailed(f"the cloud still has the machine {remaining[0].name}: repeat this command")
    session.files.remove()  # now: once the last resource is gone, nothing tells the UID
    with step("load balancers, routes, firewall and network"):
        await in_thread(partial(cloud.provisioner.destroy, delete_disks=delete_disks))
    left = await in_thread(cloud.provisioner.resources)
    heading = f"these resources of the cluster {session.uid} remain, and may still cost money"
    show(listing(heading, map(str, left)) if left else "nothing of the cluster is left in the cloud")


async def _delete_on_hosts(session: Session, show: Say, proceed: Proceed, *, delete_data: bool) -> None:
    survey = await session.survey(session.listed_targets())
    if foreign := [f"{host.target.title}: {reason}" for host in survey.hosts if (reason := _foreign(session, host))]:
        raise Refused(listing("nothing was deleted, because the file lists hosts that are not this cluster's", foreign))
    unlisted = await _unlisted_nodes(session, survey)
    members = [host for host in (*survey.hosts, *unlisted.hosts) if host.facts.membership and host.facts.membership.uid == session.uid]
    unreachable = [f"{target.title}: {reason}" for target, reason in (*survey.unreachable, *unlisted.unreachable)]
    if members:
        steps = [PlanStep(f"host {host.name}", f"uninstall moorings from {host.target.address}", Method.DELETE) for host in members]
        if unreachable:
            steps.append(PlanStep("other hosts", "can't be reached", Method.LATER, notes=unreachable))
        if not await proceed(steps):
            return
        uninstall = partial(host_setup.uninstall, delete_data=delete_data)
        listed = by_name(survey.hosts)
        # Only the servers know the nodes that the file has lost, so those can't wait for a later run.
        await for_all("uninstalling nodes that left the file", by_name(host for host in members if host.name not in listed), uninstall)
        session.files.remove()
        await for_all("uninstalling servers", by_name(servers_of(members)), uninstall)
        await for_all("uninstalling nodes", by_name(host for host in members if host.name in listed and not host.is_server), uninstall)
    else:
        await proceed([])
    if unreachable:
        raise StepFailed(listing("these hosts may still run moorings: repeat this command when they are back", unreachable))
    show(f"no host has any part of the cluster {session.config.name}")


def _foreign(session: Session, host: Host) -> str:
    """Data that an earlier deletion has kept is no installation."""
    return foreign_reason(session.config, host, session.uid) if host.facts.membership or host.facts.units else ""


async def _unlisted_nodes(session: Session, survey: Survey) -> Survey:
    """Return the hosts that were taken out of the file without an `apply`."""
    servers = [host for host in servers_of(survey.hosts) if host.facts.membership and "server" in host.facts.active]
    if not servers:
        return Survey()
    try:
        _, client = await session.open_api(servers[0])
        inventory = await read_inventory(client)
    except (MooringsError, OSError) as error:
        say(f"warning: only the file's hosts are known, because the API does not answer: {error}")
        return Survey()
    names = by_name(survey.hosts)
    addresses = {target.address for target in session.listed_targets()}
    unlisted = [Target(entry.address, name) for name, entry in inventory.items() if name not in names and entry.address not in addresses]
    return await session.survey(unlisted)
