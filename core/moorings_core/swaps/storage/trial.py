"""Tries the new class under another name before it replaces the old one: room for every volume, and a real volume of each kind."""

import asyncio
import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.csi_names import CAPACITY_MANAGER
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.client.lookup import delete_exactly, find
from moorings_core.client.resources import (
    BACKEND_SWAPS,
    CSI_DRIVERS,
    CSI_STORAGE_CAPACITIES,
    EVENTS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    STORAGE_CLASSES,
)
from moorings_core.kubernetes.api.bootstrap import create_missing
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import (
    Key,
    Object,
    annotation_of,
    is_deleting,
    key_of,
    labels_of,
    name_of,
    namespace_of,
    owner_references_of,
    status_of,
)
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.run import SwapRun
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.planning import moves
from moorings_core.volumes.planning.cluster_view import listed, read_view
from moorings_core.volumes.planning.placement_losses import placement_losses

from . import new_drivers
from .class_moves import move_spec
from .class_objects import delete_helper, put_helper
from .drift import stale_claims
from .leftovers import await_deletions
from .move_forecast import declared_traits
from .swap_plan import SwapPlan

POLL_SECONDS = 0.1
VOLUME_SECONDS = 300.0
"""Clouds may take minutes to create and delete a disk"""
MAX_TRIALS = 32
"""Further namespaces get no trial of their own, because the swap's status lists the trials"""
INVALID_REQUEST = re.compile(r"CreateVolume: INVALID_ARGUMENT|code = InvalidArgument")
"""In an event of our provisioner or upstream's. Source: the CSI specification's error scheme, by which no retry can succeed"""


class TrialVolume(NamedTuple):
    """What a move will ask for. Types of disks have least sizes, and Secrets, limits and policies differ by namespace."""

    volume_mode: str
    access_modes: Sequence[str]
    attributes_class: str
    namespace: str
    node: str
    size: str

    @property
    def kind(self) -> tuple[str, ...]:
        """What a driver may refuse in any namespace."""
        return self.volume_mode, self.attributes_class, *sorted(self.access_modes)


async def try_class(run: SwapRun, plan: SwapPlan) -> None:
    """Return when the class can take its volumes, and nothing of the trials is left. Raises SwapFailed."""
    if "trials" not in run.state:
        stale = await stale_claims(run.client, plan.change.wanted, plan.old_class)
        claims = [key_of(bound.claim) for bound in stale if bound.is_movable(returned=plan.moves_returned_volumes)]
        if claims and (planned := await _plan_moves(run, plan, claims)):
            await run.note(*(str(move._replace(spec=move_spec(run))) for move in planned))
            chosen = {str(key_of(move.claim)): move.plan.target_node for move in planned if move.plan.is_confining}
            await run.remember(trials=[volume._asdict() for volume in distinct(map(_volume_of, planned))], plannedNodes=chosen)
    while trials := run.state.get("trials"):
        await run.extend(VOLUME_SECONDS)
        claim = _claim_for(run, TrialVolume(**trials[0]), len(trials))
        if run.state.get("trialClaim") != claim:
            await _delete_claim(run)
            await run.remember(trialClaim=claim)
        await _provision(run, claim)
        await run.remember(trials=trials[1:])
    await clean_up(run)


def distinct(volumes: Iterable[TrialVolume]) -> list[TrialVolume]:
    """Return the smallest volume of each kind, and then of each other namespace. Pure."""
    descending = sorted(volumes, key=lambda volume: size(volume.size), reverse=True)
    of_kinds = list({volume.kind: volume for volume in descending}.values())
    covered = {volume.namespace for volume in of_kinds}
    of_namespaces = {volume.namespace: volume for volume in descending if volume.namespace not in covered}
    return [*of_kinds, *of_namespaces.values()][: max(MAX_TRIALS, len(of_kinds))]


async def clean_up(run: SwapRun) -> None:
    """Delete the trial's claim, and then its class: the provisioner needs that to find a half-made volume."""
    await _delete_claim(run)
    await delete_helper(run.client, run.section.name, "next")
    await _delete_capacities(run, f"{run.section.name}-next")


async def _delete_claim(run: SwapRun) -> None:
    while claim := await _own_claim(run):
        await run.waiting_for(f"the deletion of the trial claim {key_of(claim)}")
        await delete_exactly(run.client, PERSISTENT_VOLUME_CLAIMS, claim)
        await asyncio.sleep(POLL_SECONDS)
    await await_deletions(run.client, f"{run.section.name}-next")


async def _delete_capacities(run: SwapRun, name: str) -> None:
    """An agent that dies now forgets what it has published for the deleted class, and the next trial would read that."""
    if await find(run.client, STORAGE_CLASSES, name) is None:
        for capacity in await listed(run.client, CSI_STORAGE_CAPACITIES):
            if capacity["storageClassName"] == name and CAPACITY_MANAGER.items() <= labels_of(capacity).items():
                await delete_exactly(run.client, CSI_STORAGE_CAPACITIES, capacity)


async def _plan_moves(run: SwapRun, plan: SwapPlan, claims: Sequence[Key]) -> list[moves.PlannedMove]:
    policies = {"reclaimPolicy": "Delete", "volumeBindingMode": "WaitForFirstConsumer"}
    trial = await put_helper(run.client, plan.change.wanted | policies, "next")
    name = name_of(trial)
    await run.waiting_for(f"{plan.provisioner} to publish its capacity")
    view = await _view_with_capacities(run, trial)
    try:
        present = {key_of(claim) for claim in view.all(PERSISTENT_VOLUME_CLAIMS) if not is_deleting(claim)}
        idle = [key for key in claims if key in present and not moves.unfinished(view, key)]
        planned = await asyncio.to_thread(moves.plan, view, idle, move_spec(run) | {"storageClassName": name}, run.state.get("sizes"))
        await moves.require_schedulable(run.client, planned)
    except Refused as refusal:
        reasons = str(refusal).removeprefix(moves.UNCHANGED).strip()
        raise SwapFailed(reasons.replace(name, f"{plan.name} on {plan.target.backend}")) from None
    # A driver that declares nothing shows only now whether its volumes are local.
    losses = await placement_losses(planned, [name_of(node) for node in view.all(NODES)], declared_traits(plan))
    if refusals := [loss.refusal for loss in losses if not loss.is_allowed(run.waivers)]:
        raise SwapFailed("\n".join(refusals))
    return planned


async def _view_with_capacities(run: SwapRun, trial: Object) -> View:
    """A missing capacity would count as no room, and one that was just seen is withdrawn if its driver restarts."""
    while True:
        await new_drivers.capacities_published(run.client, trial, None)
        view = await read_view(run.client)
        is_tracked = (view.get(CSI_DRIVERS, trial["provisioner"]) or {"spec": {}})["spec"].get("storageCapacity")
        if not is_tracked or new_drivers.has_capacities(trial, view.all(CSI_STORAGE_CAPACITIES), run.nodes.items.values()):
            return view
        await asyncio.sleep(POLL_SECONDS)


def _volume_of(move: moves.PlannedMove) -> TrialVolume:
    return TrialVolume(
        volume_mode=move.claim["spec"].get("volumeMode", "Filesystem"),
        access_modes=list(move.plan.wanted.access_modes),
        attributes_class=move.claim["spec"].get("volumeAttributesClassName") or "",
        namespace=key_of(move.claim).namespace,
        node=move.plan.target_node,
        size=move.plan.wanted.size,
    )


def _claim_for(run: SwapRun, volume: TrialVolume, number: int) -> Object:
    owner = {"apiVersion": BACKEND_SWAPS.api_version, "kind": BACKEND_SWAPS.kind, "name": run.name, "uid": run.uid}
    metadata = {
        "name": f"swap-{run.uid[:13]}-trial-{number}",
        "namespace": volume.namespace,
        "annotations": {SELECTED_NODE: volume.node},
        "ownerReferences": [owner],
    }
    spec = {
        "storageClassName": f"{run.section.name}-next",
        "accessModes": volume.access_modes,
        "volumeMode": volume.volume_mode,
        "resources": {"requests": {"storage": volume.size}},
    }
    if volume.attributes_class:
        spec["volumeAttributesClassName"] = volume.attributes_class
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec}


async def _create_claim(run: SwapRun, wanted: Object) -> None:
    """A quota still counts the previous trial's claim until its controller has seen the deletion."""
    while True:
        try:
            return await create_missing(run.client, [(PERSISTENT_VOLUME_CLAIMS, wanted)])
        except Forbidden as error:
            if "exceeded quota" not in str(error):
                raise
            await run.waiting_for(f"room for the trial claim {key_of(wanted)}: {error}")
        await asyncio.sleep(POLL_SECONDS)


async def _provision(run: SwapRun, wanted: Object) -> None:
    await _create_claim(run, wanted)
    modes = ", ".join([wanted["spec"]["volumeMode"], *wanted["spec"]["accessModes"]])
    subject = f"a trial volume on {annotation_of(wanted, SELECTED_NODE)} ({modes}, namespace {key_of(wanted).namespace})"
    while claim := await _own_claim(run):
        if status_of(claim).get("phase") == "Bound":
            return
        about = f"involvedObject.name={name_of(claim)},type=Warning"
        events = (await run.client.list(EVENTS, namespace_of(claim), fields=about)).items
        is_given_back = not annotation_of(claim, SELECTED_NODE)
        if events and (is_given_back or INVALID_REQUEST.search(events[-1]["message"])):
            raise SwapFailed(f"{run.target.backend} has refused {subject}: {events[-1]['message']}")
        await run.pause_for(f"{subject}: {events[-1]['message']}" if events else subject)
    raise SwapFailed(f"something has deleted or replaced the trial claim {key_of(wanted)}")


async def _own_claim(run: SwapRun) -> Object | None:
    if "trialClaim" not in run.state:
        return None
    key = key_of(run.state["trialClaim"])
    claim = await find(run.client, PERSISTENT_VOLUME_CLAIMS, key.name, key.namespace)
    return claim if claim and any(owner["uid"] == run.uid for owner in owner_references_of(claim)) else None
