"""Controller references: which controller owns an object, adoption of orphans and release of objects that no longer match."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from moorings_core.base.scheme.label_index import ByLabel, BySelector
from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.ports.errors import Invalid
from moorings_core.ports.objects import (
    Key,
    Object,
    Resource,
    is_deleting,
    key_of,
    labels_of,
    name_of,
    namespace_of,
    owner_references_of,
    uid_of,
)

from . import writes
from .framework import Intent, LiveRead, View, WorkKey


class ClaimedObjects(NamedTuple):
    """The owned objects, the writes that adopt and release others, and the live reads needed before adoption."""

    owned: Sequence[Object]
    intents: Sequence[Intent]
    reads: Sequence[LiveRead]


def controller_of(obj: Object) -> Object | None:
    """Return the reference to the controlling owner, or None."""
    for reference in obj["metadata"].get("ownerReferences") or ():  # hot path
        if reference.get("controller"):
            return reference  # type: ignore[no-any-return]
    return None


def is_controlled_by(obj: Object, owner: Object) -> bool:
    """Whether owner, by its uid, controls obj."""
    reference = controller_of(obj)
    return reference is not None and reference.get("uid") == uid_of(owner)


def reference_to(owner: Object) -> Object:
    """Return the controller reference to owner."""
    return {
        "apiVersion": owner["apiVersion"],
        "kind": owner["kind"],
        "name": name_of(owner),
        "uid": uid_of(owner),
        "controller": True,
        "blockOwnerDeletion": True,
    }


def by_controller(obj: Object) -> tuple[str]:
    """Index function "controller": "NAMESPACE/UID" of the controller, or "NAMESPACE" for an object without one.

    Users can write any text as an owner's uid, so without the namespace their objects would count for others' workloads.
    """
    reference = controller_of(obj)
    namespace = namespace_of(obj)
    return (f"{namespace}/{reference['uid']}" if reference else namespace,)


def dependents_key(owner: Object) -> str:
    """Return the value under which the index "controller" has the objects that an owner controls."""
    return f"{namespace_of(owner)}/{uid_of(owner)}"


@dataclass(frozen=True, slots=True)
class ControllerRefManager:
    """How the objects of one resource belong to controllers of another by label selector."""

    owner: Resource
    dependent: Resource
    belongs: Callable[[Object, Object], bool] = lambda owner, dependent: True
    """Whether a dependent that an owner selects can be one of its own"""

    def owners_of(self, view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        """Return the keys of the owners that a change of a dependent affects; the mapping of a Watch."""
        before, after = old and controller_of(old), new and controller_of(new)
        keys: list[WorkKey] = []
        if old and before and before.get("kind") == self.owner.kind and before != after:
            keys.append(Key(namespace_of(old), before["name"]))
        if new and after and after.get("kind") == self.owner.kind:
            keys.append(Key(namespace_of(new), after["name"]))
        if new and not after and new["metadata"].get("labels") and not is_deleting(new):
            owners = view.summary(self.owner, "namespace", namespace_of(new), BySelector, selector_of)
            keys.extend(owners.selecting(new["metadata"]["labels"]))
        return keys

    def claim(self, owner: Object, view: View) -> ClaimedObjects:
        """Claim dependents for the owner: keeps its own that match, releases its own that do not, adopts matching orphans."""
        selector = selector_of(owner)
        owned: list[Object] = []
        others: list[Object] = []
        for obj in view.by_index(self.dependent, "controller", dependents_key(owner)):
            (owned if self.belongs(owner, obj) and selector.matches(labels_of(obj)) else others).append(obj)
        adopted = self.adopt(owner, view)
        return ClaimedObjects([*owned, *adopted.owned], [*self.release(owner, others), *adopted.intents], adopted.reads)

    def release(self, owner: Object, unselected: Iterable[Object]) -> list[Intent]:
        """Release dependents that no longer match, unless they or their owner are being deleted."""
        alive = not is_deleting(owner)
        return [self._release(owner, obj) for obj in unselected if alive and not is_deleting(obj)]

    def adopt(self, owner: Object, view: View) -> ClaimedObjects:
        """Adopt matching orphans; `owned` has only these.

        Adoption is safe only while the owner is alive, which the cache may not know: a live read confirms it (upstream's
        RecheckDeletionTimestamp).
        """
        metadata = owner["metadata"]
        orphans = view.summary(self.dependent, "controller", metadata["namespace"], ByLabel).selected(selector_of(owner))
        wanted = [obj for obj in orphans if not is_deleting(obj) and self.belongs(owner, obj)]
        if not wanted or metadata.get("deletionTimestamp"):
            return ClaimedObjects((), (), ())
        question = LiveRead(self.owner, metadata["namespace"], metadata["name"])
        answer = view.answers.get(question)
        if answer is None:
            return ClaimedObjects((), (), (question,))
        live: Object = answer["metadata"] if isinstance(answer, dict) else {}
        if live.get("uid") != metadata["uid"] or live.get("deletionTimestamp"):
            return ClaimedObjects((), (), ())
        return ClaimedObjects(wanted, [self._adopt(owner, obj) for obj in wanted], ())

    def _adopt(self, owner: Object, obj: Object) -> Intent:
        return self._change(obj, [*owner_references_of(obj), reference_to(owner)])

    def _release(self, owner: Object, obj: Object) -> Intent:
        uid = uid_of(owner)
        return self._change(obj, [r for r in owner_references_of(obj) if r.get("uid") != uid])

    def _change(self, obj: Object, references: Sequence[Object]) -> Intent:
        return writes.set_owners(self.dependent, obj, references, Invalid)


def selector_of(owner: Object) -> LabelSelector:
    """Return spec.selector, of either form: a LabelSelector, or a plain map (ReplicationController, Service)."""
    selector = owner.get("spec", {}).get("selector")
    if selector and owner.get("kind") in ("ReplicationController", "Service"):
        selector = {"matchLabels": selector}
    return from_label_selector(selector or None)


def own_key(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """The mapping of a Watch on the controller's own resource: the changed object's key."""
    changed = new if new is not None else old
    return (key_of(changed),) if changed is not None else ()


def no_keys(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """Wake no work, for a collection that is only read."""
    return ()
