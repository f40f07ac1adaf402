"""Fits a backup's StorageClasses to the drivers of the restored cluster. Pure.

A class whose driver is gone keeps its name, because the class of a claim or of a StatefulSet's template can't be changed by a manifest.
"""

from dataclasses import dataclass

from moorings_core.base.component_helpers.storage_class import DEFAULT, class_of, encrypts, is_default
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.client import resources
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, STATEFUL_SETS, STORAGE_CLASSES
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Key, Object, annotations_of, name_of
from moorings_core.swaps.storage.class_plan import OF_VOLUMES, ClassChange, differing_fields
from moorings_core.volumes.planning.driver_set import running

from .archive import Archive, remove_annotations

SNAPSHOT_KINDS = (
    (resources.VOLUME_SNAPSHOTS, resources.VOLUME_SNAPSHOT_CONTENTS, "volumeSnapshotRef"),
    (resources.VOLUME_GROUP_SNAPSHOTS, resources.VOLUME_GROUP_SNAPSHOT_CONTENTS, "volumeGroupSnapshotRef"),
)


@dataclass(frozen=True, slots=True)
class Drivers:
    """The names of the drivers that moorings itself runs. gone: it ran them before the restore."""

    present: frozenset[str]
    gone: frozenset[str]


def own_drivers(config: ClusterConfig, config_map: Object) -> frozenset[str]:
    """Return the drivers that a stored cluster file runs."""
    drivers = running(config.storage, kept_drivers(config_map))
    return frozenset(name for name, driver in drivers.items() if driver.backend != "external")


def fit_classes(archive: Archive, config: ClusterConfig, drivers: Drivers) -> list[PlanStep]:
    """Make the classes those of the file, and return a step for each one in use that changes."""
    before = {name_of(storage_class): storage_class for storage_class in archive.all(STORAGE_CLASSES)}
    used = _used_classes(archive)
    archive.remove(STORAGE_CLASSES, lambda storage_class: storage_class["provisioner"] in drivers.gone)
    archive.remove(resources.CSI_DRIVERS, lambda driver: name_of(driver) in drivers.gone)
    _add_classes_of(archive, config)
    default = next(filter(is_default, archive.all(STORAGE_CLASSES)), None)
    steps = []
    for name in sorted(used & before.keys()):
        if default and not archive.get(STORAGE_CLASSES, name):
            annotations = {key: value for key, value in annotations_of(default).items() if key not in DEFAULT}
            policy = before[name].get("reclaimPolicy", "Delete")
            archive.add(STORAGE_CLASSES, default | {"metadata": {"name": name, "annotations": annotations}, "reclaimPolicy": policy})
        after = archive.get(STORAGE_CLASSES, name)
        if after is None or differing_fields(before[name], after, OF_VOLUMES):
            steps.append(_step(before[name], after))
    return steps


def remove_snapshots(archive: Archive, drivers: Drivers) -> list[Loss]:
    """Remove the snapshots and snapshot classes of the drivers that are gone."""
    for resource in (resources.VOLUME_SNAPSHOT_CLASSES, resources.VOLUME_GROUP_SNAPSHOT_CLASSES):
        archive.remove(resource, lambda snapshot_class: snapshot_class["driver"] in drivers.gone)
    names = []
    for snapshots, contents, field in SNAPSHOT_KINDS:
        for content in archive.remove(contents, lambda content: content["spec"]["driver"] in drivers.gone):
            reference = content["spec"][field]
            if snapshot := archive.by_key(snapshots).pop(Key(reference["namespace"], reference["name"]), None):
                names.append(ObjectName.of(snapshots.kind, snapshot))
    return [Loss(LossKind.SNAPSHOTS, "the snapshots", names)] if names else []


def _add_classes_of(archive: Archive, config: ClusterConfig) -> None:
    for entry in config.storage:
        present = archive.get(STORAGE_CLASSES, entry.name)
        change = ClassChange(entry, present)
        if present is not None and not change.differs(OF_VOLUMES):
            continue
        if entry.default:
            for other in archive.all(STORAGE_CLASSES):
                remove_annotations(other, DEFAULT)
        archive.add(STORAGE_CLASSES, storage_objects(entry)[0][1] if change.differs(["provisioner"]) else change.wanted)


def _used_classes(archive: Archive) -> set[str]:
    templates = [template for workload in archive.all(STATEFUL_SETS) for template in workload["spec"].get("volumeClaimTemplates") or ()]
    return set(map(class_of, (*archive.all(PERSISTENT_VOLUME_CLAIMS), *templates)))


def _step(before: Object, after: Object | None) -> PlanStep:
    subject = f"class {name_of(before)}"
    if after is None:
        return PlanStep(subject, "has no driver", Method.REFUSED, refusals=["add a class of that name to the file, or a default class"])
    change = f"{before['provisioner']} -> {after['provisioner']}"
    if encrypts(before.get("parameters") or {}) and not encrypts(after.get("parameters") or {}):
        refusal = "its data would be restored without encryption: give the file an encrypted class of that name"
        return PlanStep(subject, change, Method.REFUSED, refusals=[refusal])
    return PlanStep(subject, change, Method.CREATE)
