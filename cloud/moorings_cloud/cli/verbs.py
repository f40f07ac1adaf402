"""What the verbs do once they are connected."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path

from moorings_cloud.controller.component import CloudController, delete_stacks
from moorings_cloud.controller.context import Cloud
from moorings_cloud.controller.node_controller import NodeController
from moorings_cloud.controller.node_plan import Machines, is_uninitialized
from moorings_cloud.controller.route_controller import RouteController
from moorings_cloud.controller.service_controller import ServiceController
from moorings_cloud.controller.services import classes_of, stack_of, wants_load_balancer
from moorings_cloud.controller.survey import Survey, survey
from moorings_cloud.engine.intents import NoIntents
from moorings_cloud.engine.model import Observed, ResourceKey
from moorings_cloud.engine.provider import Quota
from moorings_cloud.engine.stacks import Stacks
from moorings_core.base.tasks import all_in_background
from moorings_core.client.cloud_view import ingress_of
from moorings_core.client.resources import SERVICES
from moorings_core.config import load_file
from moorings_core.ports.cloud import ready_condition
from moorings_core.ports.errors import ApiError, Conflict, NotFound, reason_of
from moorings_core.ports.objects import name_of

from .leftover_disks import sweep_disks
from .read_back import STILL_LISTED, still_listed
from .session import controller_of, controller_without_cluster

NO_OWNER_TAG = "kept: it has no owner tag and its machine still exists; delete the machine first"


@dataclass(frozen=True, slots=True)
class Leftovers:
    """resources: those without a Service; deleted: whether they were to be deleted; errors: why something is still there.

    Errors are by stack or by resource. disks: also snapshots. kept: what a deletion spares.
    """

    resources: Sequence[Observed]
    deleted: bool
    errors: Mapping[str, str]
    kept: Collection[ResourceKey] = ()
    disks: Collection[ResourceKey] = ()


@dataclass(frozen=True, slots=True)
class Report:
    """services: their addresses by stack; nodes: the ids of their machines by name, "" without one."""

    cloud: str
    services: Mapping[str, Sequence[str]]
    nodes: Mapping[str, str]
    quotas: Sequence[Quota]


async def plan(kubeconfig: Path, config: Path | None) -> Survey:
    """Return what would be done."""
    async with controller_of(kubeconfig, config) as controller, controller.opened() as cloud:
        return await survey(cloud, routes=controller.routes)


async def apply(kubeconfig: Path, config: Path | None) -> tuple[Survey, Survey]:
    """Have the controllers do everything once; return what was to be done, and what is left."""
    async with controller_of(kubeconfig, config) as controller:
        return await apply_once(controller)


async def apply_once(controller: CloudController) -> tuple[Survey, Survey]:
    """Do what is due in the cloud; return what was to be done, and what is left, with the reason."""
    async with controller.opened() as cloud:
        await NodeController(cloud).look()
    async with controller.opened() as cloud:  # with the nodes as they are now
        await cloud.stacks.start()
        due = await survey(cloud, routes=controller.routes)
        services = ServiceController(cloud, await cloud.stacks.call(cloud.provider.read_facts))
        routes = RouteController(cloud, lambda: services.facts, wanted=controller.routes)
        routes.look_again()
        async with all_in_background(each.run() for each in (services, routes)):
            await services.started.wait()
            await services.idle()
            await routes.queue.idle()
        await cloud.intents.clear()
        left = await survey(cloud, routes=controller.routes)
        errors = services.queue.errors | routes.queue.errors
        failures = {stack: reason_of(error) for stack, error in errors.items() if stack in left.steps or _is_failed_write(error)}
        return due, replace(left, problems={**failures, **left.problems, **await _reasons(cloud, left), **await _waiting_nodes(cloud)})


def _is_failed_write(error: Exception) -> bool:
    """Whether a Service lacks a change that no plan shows, such as its address. A conflict means that someone else has written it."""
    return isinstance(error, ApiError) and not isinstance(error, Conflict | NotFound)


async def _waiting_nodes(cloud: Cloud) -> dict[str, str]:
    """Return a problem for each Node that has a machine and is still not initialized."""
    nodes = [node for node in cloud.nodes.items.values() if is_uninitialized(node)]
    machines = Machines(await cloud.stacks.call(cloud.provider.instances) if nodes else ())
    problem = "it is not initialized: see its events, and check that you may patch nodes and nodes/status"
    return {f"node {name_of(node)}": problem for node in nodes if machines.of(node)}


async def _reasons(cloud: Cloud, left: Survey) -> dict[str, str]:
    """Return by stack what Services say of load balancers that could not be made."""
    found, condition = dict[str, str](), ready_condition(cloud.provider.name)
    for service in (await cloud.client.list(SERVICES)).items:
        if not wants_load_balancer(service, classes_of(cloud.provider)):
            continue  # its condition dates from before the deletion
        conditions = {each["type"]: each for each in service["status"].get("conditions") or ()}
        if stack_of(service) in left.steps and conditions.get(condition, {}).get("status") == "False":
            found[stack_of(service)] = conditions[condition]["message"]
    return found


async def sweep(kubeconfig: Path, config: Path | None, *, delete: bool) -> Leftovers:
    """Return resources without a Service; delete them where that is asked."""
    async with controller_of(kubeconfig, config) as controller, controller.opened() as cloud:
        return await swept(cloud.stacks, (await survey(cloud, routes=controller.routes)).orphans, delete=delete)


async def sweep_cluster(config: Path, cluster: str, *, delete: bool, delete_disks: bool = False) -> Leftovers:
    """Return everything that a cluster has left which no longer exists; delete it where that is asked. cluster: its UID."""
    make = (await asyncio.to_thread(controller_without_cluster, config)).make
    with closing(Stacks(await asyncio.to_thread(make, cluster), NoIntents())) as stacks:
        await stacks.refresh()
        found = [each for stack in sorted(stacks.inventory.stacks) for each in stacks.inventory.stack(stack)]
        foreign = {resource.key for resource in found if stacks.may_be_foreign(resource)}
        doubtful = {str(key): NO_OWNER_TAG for key in foreign if delete}
        network = await swept(stacks, [resource for resource in found if str(resource.key) not in doubtful], delete=delete)
    disks, errors = await asyncio.to_thread(sweep_disks, load_file(config), cluster, delete=delete and delete_disks)
    disk_keys = {disk.key for disk in disks}
    kept = foreign if delete_disks else foreign | disk_keys
    return Leftovers([*found, *disks], delete, {**network.errors, **doubtful, **errors}, kept, disk_keys)


async def swept(stacks: Stacks, found: Sequence[Observed], *, delete: bool) -> Leftovers:
    """Delete resources where that is asked, and return what became of them."""
    if not delete:
        return Leftovers(found, delete, {})
    errors = await delete_stacks(stacks, {each.stack for each in found}, {each.key for each in found})
    deleted = {str(resource.key) for resource in found if resource.stack not in errors}
    left = await asyncio.to_thread(still_listed, deleted, lambda: [str(item.key) for kind in stacks.types.values() for item in kind.list()])
    return Leftovers(found, delete, errors | dict.fromkeys(left, STILL_LISTED))


async def status(kubeconfig: Path, config: Path | None) -> Report:
    """Return what Services and nodes have, and the quotas."""
    async with controller_of(kubeconfig, config) as controller, controller.opened() as cloud:
        return await report(cloud)


async def report(cloud: Cloud) -> Report:
    """Return what Services and nodes have, and the quotas."""
    services = [s for s in (await cloud.client.list(SERVICES)).items if wants_load_balancer(s, classes_of(cloud.provider))]
    machines = Machines(await cloud.stacks.call(cloud.provider.instances))
    found = {key.name: machines.of(node) for key, node in sorted(cloud.nodes.items.items())}
    return Report(
        cloud.provider.name,
        {stack_of(service): [entry.get("ip") or entry["hostname"] for entry in ingress_of(service)] for service in services},
        {name: machine.provider_id if machine else "" for name, machine in found.items()},
        await cloud.stacks.call(cloud.provider.quotas),
    )
