"""What the swap of a class takes from its claims, and why it could never finish. It only reads, in a command or in the server."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.snapshot_classes import generated_name, is_generated
from moorings_core.base.component_helpers.storage_class import asks_for_class, class_of, is_default
from moorings_core.base.name_lists import some
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, VOLUME_SNAPSHOT_CLASSES, VOLUME_SNAPSHOT_CONTENTS
from moorings_core.config.backend_calls import call_backend
from moorings_core.config.parameters import capabilities
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName
from moorings_core.ports.objects import Object, key_of, name_of
from moorings_core.ports.parameters import Capability
from moorings_core.swaps.backend_swap import Spec, SwapFailed, section_of
from moorings_core.swaps.choice import Choice
from moorings_core.volumes.planning.cluster_view import listed, read_view
from moorings_core.volumes.planning.traits import DeclaredTraits

from . import future_claims
from .attach_limit import attach_limit_refusals
from .checks import check_driver
from .class_plan import OF_VOLUMES
from .drift import BoundClaim, bound_claims, is_stale
from .former_classes import StorageInventory, former_suffix
from .move_forecast import declared_traits, move_forecast
from .namespace_checks import quota_refusals, secret_refusals
from .origin import read_origin
from .swap_plan import SwapPlan
from .write_access import write_access


@dataclass(frozen=True, slots=True)
class Offer:
    """A backend's capabilities. If they are unknown, it neither has nor lacks any."""

    declared: frozenset[Capability] | None = None

    def has(self, capability: Capability) -> bool:
        return self.declared is not None and capability in self.declared

    def lacks(self, capability: Capability) -> bool:
        return self.declared is not None and capability not in self.declared


@dataclass(frozen=True, slots=True)
class ClassSwap:
    """A class that is added or changed. bound: the claims with a volume of it. moving: those that get a new one."""

    plan: SwapPlan
    before: Offer
    after: Offer
    bound: Sequence[BoundClaim]
    moving: Sequence[BoundClaim]
    snapshot_classes: Sequence[Object]

    def drops(self, capability: Capability) -> bool:
        return self.after.lacks(capability) and not self.before.lacks(capability)

    def is_of_class(self, claim: Object) -> bool:
        return class_of(claim) == self.plan.name if asks_for_class(claim) else self.plan.entry.default

    def stops_serving(self, claim: Object) -> bool:
        return self.plan.old_class is not None and self.is_of_class(claim) and any(map(self.drops, _needs(claim)))


async def forecast(client: Client, spec: Spec, source: Choice, target: Choice) -> Forecast:
    """Return the forecast for the class spec["name"]. An empty backend: it is added or removed. Raises ApiError, BrokenBackend."""
    plan = SwapPlan(spec, section_of(spec).split_passwords(target)[0], await read_origin(client, spec["name"], target))
    if plan.removes and not plan.deletes_class:
        return Forecast()
    inventory = await StorageInventory.read(client)
    claims = await listed(client, PERSISTENT_VOLUME_CLAIMS)
    bound = bound_claims(claims, [volume for volume in inventory.volumes if class_of(volume) == plan.name])
    if plan.removes:
        result = await _of_removal(client, plan, bound, claims)
    else:
        result = await _of_change(client, await _read_swap(client, plan, source, bound), claims)
    losses = list(result.losses)
    if _ends_default(plan, inventory):
        losses += await future_claims.losses(client, claims, lambda claim: not asks_for_class(claim), future_claims.NO_DEFAULT)
    return Forecast([loss for loss in losses if loss.objects], result.refusals, [*_old_snapshots(plan, inventory), *result.notes])


def _ends_default(plan: SwapPlan, inventory: StorageInventory) -> bool:
    defaults = [name for name, storage_class in inventory.classes.items() if is_default(storage_class)]
    return defaults == [plan.name] and (plan.removes or not plan.entry.default)


async def _of_removal(client: Client, plan: SwapPlan, bound: Sequence[BoundClaim], claims: Sequence[Object]) -> Forecast:
    limits = f"can't grow or use the VolumeSnapshotClass {generated_name(plan.name)}"
    advice = f"they keep their data but {limits}; `moorings volume move --class` gives them another class"
    future = await future_claims.losses(client, claims, lambda claim: class_of(claim) == plan.name, f"class {plan.name} is removed")
    return Forecast([Loss(LossKind.CLASS, "the class of", _names(bound), advice), *future])


async def _of_change(client: Client, swap: ClassSwap, claims: Sequence[Object]) -> Forecast:
    plan = swap.plan
    losses = [*_lost_snapshots(swap), *_lost_growth(swap), *_lost_encryption(swap)]
    if dropped := list(filter(swap.drops, (Capability.BLOCK_VOLUMES, Capability.SHARED_VOLUMES))):
        losses += await future_claims.losses(client, claims, swap.stops_serving, f"{plan.target.backend} has no {' or '.join(dropped)}")
    refusals = [*_unsupported(swap), *await attach_limit_refusals(client, plan)]
    try:
        await check_driver(client, plan)
    except SwapFailed as refusal:
        refusals.insert(0, str(refusal))
    notes = [*_move_notes(swap), *_reclaim_notes(swap)]
    closes_roots = await _closes_roots(plan)
    view = await read_view(client) if swap.moving or closes_roots else View({})
    parts = [Forecast(losses, refusals, [*_manifest_notes(plan), *notes])]
    if closes_roots:
        parts.append(write_access(view, swap.is_of_class))
    if swap.moving:
        parts += [Forecast(refusals=await quota_refusals(client, swap.moving, plan.name)), await _of_secrets(client, swap)]
    if swap.moving and not refusals:
        parts.append(await move_forecast(view, plan, [key_of(each.claim) for each in swap.moving]))
    return Forecast(
        [loss for part in parts for loss in part.losses],
        [refusal for part in parts for refusal in part.refusals],
        [note for part in parts for note in part.notes],
    )


async def _closes_roots(plan: SwapPlan) -> bool:
    """Whether any user could write to a new volume so far, and only root can afterwards."""
    before = await DeclaredTraits(plan.old_drivers).of_class(plan.old_class) if plan.old_class else None
    after = await declared_traits(plan).of_class(plan.change.wanted)
    return before is not None and after is not None and before.is_open and not after.is_open


def _manifest_notes(plan: SwapPlan) -> Iterator[str]:
    if plan.old_entry is None and plan.change.differs(OF_VOLUMES):
        parameters = json.dumps(plan.change.wanted["parameters"], sort_keys=True)
        yield (
            f"class {plan.name} was not made by the cluster file, and its manifest will no longer apply: "
            f"give it the provisioner {plan.provisioner} and the parameters {parameters}"
        )


async def _of_secrets(client: Client, swap: ClassSwap) -> Forecast:
    """The credentials of a new storage system may be created with it, after the plan: a lab does so. The real swap insists on them."""
    plan = swap.plan
    try:
        problems = await secret_refusals(client, swap.moving, plan.change.wanted)
    except Forbidden:
        return Forecast(notes=["you may not read the Secrets of the new class, so only the server checks that they exist"])
    has_credentials = any(parameter.secret and not parameter.secret.only_if for parameter in plan.driver.declared.parameters)
    if has_credentials and plan.old_driver is None:
        return Forecast(notes=[f"warning: {problem}" for problem in problems])
    return Forecast(refusals=problems)


async def _read_swap(client: Client, plan: SwapPlan, source: Choice, bound: Sequence[BoundClaim]) -> ClassSwap:
    wanted = plan.change.wanted
    stale = [each for each in bound if is_stale(each.volume, wanted, plan.old_class)]
    moving = [each for each in stale if each.is_movable(returned=plan.moves_returned_volumes)]
    after = await _offer(plan.target.backend, {**plan.driver.shared, **plan.change.entry.parameters})
    return ClassSwap(plan, await _old_offer(plan, source), after, bound, moving, await _chosen_snapshot_classes(client, after))


async def _chosen_snapshot_classes(client: Client, after: Offer) -> list[Object]:
    """Return the classes that users rely on. A generated one follows the swap if it can, and otherwise counts if it has snapshots."""
    contents = await listed(client, VOLUME_SNAPSHOT_CONTENTS) if after.lacks(Capability.SNAPSHOTS) else []
    used = {content["spec"].get("volumeSnapshotClassName") for content in contents}
    return [each for each in await listed(client, VOLUME_SNAPSHOT_CLASSES) if not is_generated(each) or name_of(each) in used]


async def _old_offer(plan: SwapPlan, source: Choice) -> Offer:
    if plan.old_class is None or (driver := plan.old_drivers.get(plan.old_class["provisioner"])) is None:
        return Offer()
    if source.backend == driver.backend:
        return await _offer(source.backend, {**driver.shared, **source.parameters})
    return await _offer(driver.backend, {**driver.shared, "class": plan.old_class.get("parameters") or {}})  # made with kubectl


async def _offer(backend: str, parameters: Mapping[str, Any]) -> Offer:
    return Offer(await call_backend(backend, partial(capabilities, "storage", backend, parameters)))


def _needs(claim_or_volume: Object) -> Iterator[Capability]:
    """Whether nodes can share a block volume depends on a cloud's type of disk, which only the trial volume shows."""
    spec = claim_or_volume["spec"]
    if spec.get("volumeMode") == "Block":
        yield Capability.BLOCK_VOLUMES
    elif "ReadWriteMany" in (spec.get("accessModes") or ()):
        yield Capability.SHARED_VOLUMES


def _unsupported(swap: ClassSwap) -> Iterator[str]:
    for capability in filter(swap.after.lacks, (Capability.BLOCK_VOLUMES, Capability.SHARED_VOLUMES)):
        if needing := [each for each in swap.moving if capability in _needs(each.volume)]:
            yield (
                f"{swap.plan.target.backend} has no {capability} with these parameters, so it can't take {_listing(needing)}: "
                "choose another backend, or first use `moorings volume move --class`"
            )


def _lost_snapshots(swap: ClassSwap) -> Iterator[Loss]:
    """Without a VolumeSnapshotClass, a claim can have no snapshots today either."""
    if swap.before.lacks(Capability.SNAPSHOTS):
        return
    drivers = {snapshot_class["driver"] for snapshot_class in swap.snapshot_classes}
    losing = _names([each for each in swap.moving if driver_of(each.volume) in drivers])
    if swap.after.lacks(Capability.SNAPSHOTS):
        yield Loss(LossKind.SNAPSHOTS, "new snapshots of", losing, f"{swap.plan.target.backend} has none with these parameters")
    elif swap.plan.provisioner not in drivers:
        yield Loss(LossKind.SNAPSHOTS, "new snapshots of", losing, f"create a VolumeSnapshotClass with the driver {swap.plan.provisioner}")


def _lost_growth(swap: ClassSwap) -> Iterator[Loss]:
    plan = swap.plan
    if swap.before.lacks(Capability.GROWTH) or not (plan.old_class or {}).get("allowVolumeExpansion"):
        return
    if not plan.change.wanted["allowVolumeExpansion"]:
        yield Loss(LossKind.GROWTH, "the growth of", _names(swap.bound), "allowVolumeExpansion is false")
    elif swap.after.lacks(Capability.GROWTH):
        yield Loss(LossKind.GROWTH, "the growth of", _names(swap.moving), f"{plan.target.backend} can't expand volumes")


def _lost_encryption(swap: ClassSwap) -> Iterator[Loss]:
    if swap.before.has(Capability.ENCRYPTION) and not swap.after.has(Capability.ENCRYPTION):
        reason = "does not encrypt with these parameters" if swap.after.lacks(Capability.ENCRYPTION) else "does not say whether it encrypts"
        yield Loss(LossKind.ENCRYPTION, "the encryption of", _names(swap.moving), f"{swap.plan.target.backend} {reason}")


def _move_notes(swap: ClassSwap) -> Iterator[str]:
    if not swap.moving:
        return
    yield f"{len(swap.moving)} {'volume moves' if len(swap.moving) == 1 else 'volumes move'}: {_listing(swap.moving)}"
    if swap.after.declared is None:
        yield f"the capabilities of {swap.plan.target.backend} are unknown: check that it has the snapshots and growth that you need"
    if swap.before.has(Capability.SNAPSHOTS) and swap.after.lacks(Capability.SNAPSHOTS):
        yield f"{swap.plan.target.backend} has no snapshots with these parameters, so backups will pause the pods"
    left = {driver_of(each.volume) for each in swap.moving} - {swap.plan.provisioner}
    if names := [name_of(snapshot_class) for snapshot_class in swap.snapshot_classes if snapshot_class["driver"] in left]:
        yield f"VolumeSnapshotClass {some(names)} belongs to the old driver, and takes no snapshots of the moved volumes"


def _reclaim_notes(swap: ClassSwap) -> Iterator[str]:
    """A move gives the new volume the class's policy, unless the old volume was retained."""
    if not swap.plan.change.differs(["reclaimPolicy"]):
        return
    policy = swap.plan.change.wanted["reclaimPolicy"]
    reached = {name_of(each.volume) for each in swap.moving if policy == "Retain"}
    if reached:
        yield f"reclaimPolicy {policy} applies to the volumes that move"
    differing = [each for each in swap.bound if each.volume["spec"].get("persistentVolumeReclaimPolicy") != policy]
    if keeping := [each for each in differing if name_of(each.volume) not in reached]:
        yield (
            f"reclaimPolicy {policy} does not reach the volumes of {_listing(keeping)}: "
            "set their persistentVolumeReclaimPolicy with `kubectl edit pv`"
        )


def _old_snapshots(plan: SwapPlan, inventory: StorageInventory) -> Iterator[str]:
    if plan.old_class is None or not (suffix := former_suffix(plan, inventory)):
        return
    references = [content["spec"]["volumeSnapshotRef"] for content in inventory.snapshots_of(plan.old_class)]
    if names := [f"{reference.get('namespace')}/{reference.get('name')}" for reference in references]:
        yield f"class {plan.name}-{suffix} will restore the existing snapshots: {some(names)}"


def _names(claims: Sequence[BoundClaim]) -> list[ObjectName]:
    return [ObjectName.of(PERSISTENT_VOLUME_CLAIMS.kind, bound.claim) for bound in claims]


def _listing(claims: Sequence[BoundClaim]) -> str:
    return some([str(key_of(bound.claim)) for bound in claims])
