"""What the server can refuse of a storage swap before any driver starts, and what it says of each claim."""

import asyncio
import json
from importlib import import_module

from moorings_core.base.component_helpers.csi_nodes import drivers_by_node
from moorings_core.client.resources import CONFIG_MAPS, CSI_NODES, VOLUME_ATTACHMENTS
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.config.storage_choice import OF_CSI_DRIVER
from moorings_core.ports.client import Client
from moorings_core.ports.errors import reason_of
from moorings_core.ports.objects import key_of
from moorings_core.ports.storage import is_controlled_by_server
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.volumes.controllers.moves.preflight import is_ephemeral
from moorings_core.volumes.planning.cluster_view import listed

from .class_objects import find_helper
from .class_plan import CARRIED_OVER, OF_VOLUMES
from .drift import BoundClaim, stale_claims
from .leftovers import drivers_with_data
from .namespace_checks import secret_refusals
from .server import stored_config
from .swap_plan import SwapPlan


async def check_driver(client: Client, plan: SwapPlan) -> None:
    """Raise SwapFailed if the target's driver can't serve the class, or would lose its volumes."""
    path = f"storage[{plan.name}].parameters"
    driver = plan.driver
    old = plan.old_driver
    if old is not None and old.backend != driver.backend:
        raise SwapFailed(f"{path}.driver: the backend {old.backend} runs as {driver.name} already: choose another name")
    if old is not None and (fixed := old.fixed_changes(driver)) and driver.name in await drivers_with_data(client):
        raise SwapFailed(
            f"{path}.{fixed[0]} can't change: the volumes and snapshots of {driver.backend} depend on "
            f"{old.parameters.get(fixed[0], 'its default')}. "
            "Swap its classes to another backend, `moorings volume forget --all -A`, and back"
        )
    if plan.provisioner not in plan.drivers:
        registered = drivers_by_node(await listed(client, CSI_NODES))
        if not any(plan.provisioner in names for names in registered.values()):
            raise SwapFailed(f"{path}.driver: no node runs {plan.provisioner}: install that driver first, or use the backend `external`")


async def check_controller(client: Client, plan: SwapPlan) -> None:
    """Raise SwapFailed if the target's controller belongs in the server, and does not work there."""
    if (
        not plan.driver.declared.controller_in_server
        or plan.provisioner not in plan.drivers
        or not is_controlled_by_server(plan.csi_driver)
    ):
        return
    await asyncio.to_thread(import_module, f"{__package__}.controller_service")
    from .controller_service import try_controller

    config = await stored_config(client, await client.get(CONFIG_MAPS, NAME, NAMESPACE))
    try:
        await try_controller(client, config, plan.driver)
    except Exception as error:  # a backend of any package
        raise SwapFailed(f"the server can't control the volumes of {plan.driver.backend}: {reason_of(error)}") from None


async def check_csi_driver(client: Client, plan: SwapPlan) -> None:
    """Raise SwapFailed if `attach` or `storageCapacity` can't take effect."""
    path = f"storage[{plan.name}].parameters"
    spec = plan.csi_driver["spec"]
    for name, field in OF_CSI_DRIVER.items():
        if plan.entry.parameters.get(name, spec[field]) != spec[field]:
            raise SwapFailed(f"{path}.{name}: all classes of {plan.provisioner} share it: change it in the first entry that sets it")
    # The attachments of pools are only records. Another driver may take a device away from a running pod.
    if "driver" in plan.entry.parameters and not spec["attachRequired"]:
        attachments = await listed(client, VOLUME_ATTACHMENTS)
        if any(attachment["spec"]["attacher"] == plan.provisioner for attachment in attachments):
            raise SwapFailed(f"{path}.attach: volumes of {plan.provisioner} are attached and would be detached: stop their pods first")


async def check_claims(client: Client, plan: SwapPlan) -> tuple[list[BoundClaim], list[str]]:
    """Return the claims that move, and what becomes of the others. Raises SwapFailed if the moves lack a Secret."""
    stale = await stale_claims(client, plan.change.wanted, plan.old_class)
    notes = _carried_over(plan)
    moving = []
    for bound in stale:
        if bound.is_movable(returned=plan.moves_returned_volumes):
            moving.append(bound)
        elif is_ephemeral(bound.claim):
            notes.append(f"{key_of(bound.claim)}: is ephemeral and is not moved: the next pod gets the new backend")
        else:
            notes.append(f"{key_of(bound.claim)}: stays on the volume that `moorings volume back` returned it to")
    if moving:
        await find_helper(client, plan.name, "next")
    if not plan.spec.get("dryRun") and (missing := await secret_refusals(client, moving, plan.change.wanted)):
        raise SwapFailed("; ".join(missing))
    return moving, notes


def _carried_over(plan: SwapPlan) -> list[str]:
    wanted = plan.change.wanted
    return [
        f"class {plan.name} keeps its {field}, which must suit the new volumes: {json.dumps(wanted[field])}"
        for field in CARRIED_OVER
        if field in wanted and plan.change.differs(OF_VOLUMES)
    ]
