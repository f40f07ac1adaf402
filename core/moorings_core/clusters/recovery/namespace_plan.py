"""Compares a namespace in a backup with the running cluster. Only reads."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_marks import awaits_data
from moorings_core.base.component_helpers.volume_nodes import is_released
from moorings_core.base.terminal.plans import Method, PlanStep, counted
from moorings_core.client.paging import all_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver, enumeration
from moorings_core.ports.objects import Object, Resource, is_deleting, labels_of, name_of
from moorings_core.volumes.volume_backups import BackupEntry

from .copies import SUSPENDED
from .namespace_objects import Item, is_replaceable

KEPT = "exist, and stay as they are without --overwrite"


@dataclass(frozen=True, slots=True)
class NamespacePlan:
    """present: the target's objects by resource and name. entries: the backups of claims by name."""

    target: str
    items: Sequence[Item]
    present: Mapping[Resource, Mapping[str, Object]]
    entries: Mapping[str, BackupEntry]
    overwrites: bool

    @classmethod
    async def read(
        cls, client: Client, target: str, items: Sequence[Item], entries: Mapping[str, BackupEntry], *, overwrites: bool
    ) -> NamespacePlan:
        """Raises ApiError."""
        present = {}
        for resource in dict.fromkeys(item.resource for item in items):
            try:
                objects = (await client.list(resource, target if resource.namespaced else "")).items
            except NotFound:
                continue
            present[resource] = {name_of(obj): obj for obj in objects}
        return cls(target, items, present, entries, overwrites)

    def existing(self, item: Item) -> Object | None:
        """Return the object that has an item's name now."""
        return self.present.get(item.resource, {}).get(name_of(item.manifest))

    def is_written(self, item: Item) -> bool:
        """Whether an item is created or overwritten."""
        if present := self.existing(item):
            return self.overwrites and is_replaceable(item.resource, present)
        return item.resource in self.present

    def lacks_data(self, item: Item) -> bool:
        """Whether an item is a claim that needs its data. An interrupted run may have created it."""
        return item.had_data and awaits_data(self.existing(item) or item.manifest)

    @property
    def unfilled(self) -> list[Item]:
        """The claims that need their data."""
        return list(filter(self.lacks_data, self.items))

    async def steps(self, client: Client, waivers: Collection[Waiver], outside: Sequence[Loss]) -> list[PlanStep]:
        """outside: what the namespace had from other objects. Raises ApiError."""
        missing = [item for item in self.items if self.is_written(item) and not self.existing(item)]
        replaced = [item for item in self.items if self.is_written(item) and self.existing(item)]
        kept = [item for item in self.items if self.existing(item) and not self.is_written(item) and not self.lacks_data(item)]
        kept_claims = [item for item in kept if item.resource == PERSISTENT_VOLUME_CLAIMS]
        kept_others = [item for item in kept if item.resource != PERSISTENT_VOLUME_CLAIMS]
        why_kept = "exist, and can't be overwritten; to restore one, delete it first" if self.overwrites else KEPT
        unserved = [item.name for item in self.items if item.resource not in self.present]
        losses = [Loss(LossKind.FUNCTION, "the objects", unserved, "install their kinds, and repeat the command")] if unserved else []
        suspended = [item for item in missing if SUSPENDED in labels_of(item.manifest)]
        steps = [
            _step(missing, "create", Method.CREATE),
            _step(suspended, f"suspend, with the label {SUSPENDED}", Method.CREATE),
            _step(kept_others, why_kept, Method.KEEP),
            _step(kept_claims, "exist, and keep their present data; to restore one, delete it first", Method.KEEP),
            _step(replaced, "exist, and are overwritten", Method.LIVE),
            await self._data_step(client, waivers),
        ]
        first = PlanStep(f"namespace {self.target}", "restore", Method.LIVE, losses=[*losses, *outside], refusals=self._refusals())
        return [first, *filter(None, steps)]

    def _refusals(self) -> list[str]:
        ending = [str(item.name) for item in self.items if (obj := self.existing(item)) and is_deleting(obj)]
        return [f"{enumeration(ending)} still being deleted: wait until that has finished"] if ending else []

    async def _data_step(self, client: Client, waivers: Collection[Waiver]) -> PlanStep | None:
        claims = {name_of(item.manifest): item.manifest for item in self.unfilled}
        if not claims:
            return None
        classes = set(map(name_of, await all_of(client, STORAGE_CLASSES)))
        refusals = [
            f"the claim {name} needs the class {class_of(claim)!r}, which the cluster lacks: add it"
            for name, claim in claims.items()
            if class_of(claim) not in classes
        ]
        empty = [ObjectName(PERSISTENT_VOLUME_CLAIMS.kind, self.target, name) for name in claims if name not in self.entries]
        losses = (
            [Loss(LossKind.DATA, "the data of", empty, "the backup lacks it, so they start empty", Waiver.ALLOW_DATA_LOSS)] if empty else []
        )
        notes = [
            f"{name}: from the backup of {entry['time']} ({entry['source']})" for name, entry in self.entries.items() if name in claims
        ]
        for volume in filter(is_released, await all_of(client, PERSISTENT_VOLUMES)):
            former = volume["spec"].get("claimRef") or {}
            if former.get("namespace") == self.target and former.get("name") in claims:
                notes.append(f"{former['name']}: its former volume {name_of(volume)} was retained, and may hold newer data")
        subject = counted(len(claims), "claim")
        return PlanStep(subject, "restore the data", Method.CREATE, losses=losses, refusals=refusals, notes=notes, waivers=waivers)


def _step(items: Sequence[Item], change: str, method: Method) -> PlanStep | None:
    names = [str(item.name) for item in items]
    return PlanStep(counted(len(items), "object"), change, method, notes=[", ".join(names)]) if items else None
