"""What a stage does: events, finalizers, patches and deletion, in order. Source: kwok's pkg/utils/lifecycle/next.go and finalizers.go."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple, cast

from moorings_core.client.events import EventType
from moorings_core.client.resources import NODES, PODS
from moorings_core.kubernetes.simulated_nodes.driver import OtherWrite
from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.kubernetes.simulated_nodes.kinds import Kinds
from moorings_core.kubernetes.simulated_nodes.routing import PatchAs
from moorings_core.ports.client import Delete, Patch, PatchType, Write
from moorings_core.ports.objects import Object, Resource, key_of

from .fields import Fields
from .other_objects import Applying, applying
from .templates import Subject, Template

ON_NODES = (PODS.kind, NODES.kind)
PATCH_FIELDS = ("subresource", "root", "template", "type", "impersonation")
NEXT_FIELDS = ("event", "finalizers", "delete", "patches", "statusTemplate", "statusSubresource", "statusPatchAs")


class Event(NamedTuple):
    """An event about the object."""

    type: EventType
    reason: str
    message: str


class Finalizers(NamedTuple):
    """A change of the object's finalizers."""

    add: Sequence[str]
    remove: Sequence[str]
    empty: bool


class Patching(NamedTuple):
    """A patch of the object. root: the field below which the template's result stands. user: the impersonated user."""

    template: Template
    type: PatchType
    root: str
    subresource: str
    user: str


class Deletion(NamedTuple):
    """The end of the object, without a grace period."""


Action = Event | Finalizers | Patching | Applying | Deletion


def actions(spec: Fields, kind: str) -> list[Action]:
    """Read `steps`, or else `next`, which is the older form. Raises StageError."""
    if steps := spec.each("steps", "event", "finalizers", "delete", "patch", "apply"):
        return [action for step in steps for action in _of_step(step, kind)]
    return list(_of_next(spec.inner("next", *NEXT_FIELDS), kind))


def _of_step(step: Fields, kind: str) -> Iterator[Action]:
    yield from _event_and_finalizers(step)
    if step.get("delete", False):
        yield Deletion()
    elif "patch" in step:
        yield _patching(step.inner("patch", *PATCH_FIELDS), kind)
    if "apply" in step:
        yield applying(step, kind)


def _of_next(fields: Fields, kind: str) -> Iterator[Action]:
    yield from _event_and_finalizers(fields)
    if patches := fields.each("patches", *PATCH_FIELDS):
        yield from (_patching(patch, kind) for patch in patches)
    elif fields.get("statusTemplate", ""):
        template = Template(fields, "statusTemplate", kind)
        yield Patching(template, _default_type(kind), "status", fields.get("statusSubresource", "status"), fields.user("statusPatchAs"))
    if fields.get("delete", False):
        yield Deletion()


def _event_and_finalizers(fields: Fields) -> Iterator[Action]:
    if "event" in fields:
        event = fields.inner("event", "type", "reason", "message")
        yield Event(
            cast("EventType", event.choice("type", "Normal", "Normal", "Warning")), event.get("reason", ""), event.get("message", "")
        )
    if "finalizers" in fields:
        change = fields.inner("finalizers", "add", "remove", "empty")
        add, remove = ([item.get("value", "") for item in change.each(name, "value")] for name in ("add", "remove"))
        yield Finalizers(add, remove, change.get("empty", False))


def _default_type(kind: str) -> PatchType:
    return "strategic" if kind in ON_NODES else "merge"


def _patching(fields: Fields, kind: str) -> Patching:
    how = cast("PatchType", fields.choice("type", _default_type(kind), "json", "merge", "strategic"))
    template = Template(fields, "template", kind)
    return Patching(template, how, fields.get("root", ""), fields.get("subresource", ""), fields.user("impersonation"))


def writes(all_actions: Sequence[Action], subject: Subject, resource: Resource, kinds: Kinds) -> list[Write | OtherWrite]:
    """Return the writes of a stage. The object's first is for this version only, so that none is made twice. Raises StageError."""
    (namespace, name), metadata = key_of(subject.object), subject.object["metadata"]
    finalizers: list[str] = metadata.get("finalizers") or []
    found: list[Write | OtherWrite] = []
    for action in all_actions:
        if isinstance(action, Deletion):
            found.append(Delete(resource, namespace, name, uid=metadata.get("uid", ""), grace=0))
            break
        if isinstance(action, Finalizers) and (changed := _changed(finalizers, action)) != finalizers:
            found.append(Patch(resource, namespace, name, _replacing(finalizers, changed), "json"))
            finalizers = changed
        elif isinstance(action, Patching) and (patch := _rendered(action, subject)):
            found.append(PatchAs(resource, namespace, name, patch, action.type, action.subresource, action.user))
        elif isinstance(action, Applying):
            found.append(action.write(subject, kinds))
    first = next((each for each in found if not isinstance(each, OtherWrite)), None)
    return [_only_for(first, metadata) if first is not None and each is first else each for each in found]


def _changed(finalizers: Sequence[str], change: Finalizers) -> list[str]:
    kept = [] if change.empty else [each for each in finalizers if each not in change.remove]
    return list(dict.fromkeys([*kept, *change.add]))


def _replacing(old: Sequence[str], new: Sequence[str]) -> list[Object]:
    path = "/metadata/finalizers"
    return [*([{"op": "test", "path": path, "value": old}] if old else []), {"op": "add", "path": path, "value": new}]


def _rendered(action: Patching, subject: Subject) -> Any:
    """Return the patch, None where the template writes nothing."""
    tree = action.template.render(subject)
    if tree is None:
        return None
    if action.type != "json":
        if not isinstance(patch := {action.root: tree} if action.root else tree, dict):
            raise StageError(f"a {action.type} patch has to be a mapping, and the template wrote {tree!r:.100}")
        return patch
    if not isinstance(tree, list) or not all(isinstance(each, dict) and isinstance(each.get("path"), str) for each in tree):
        raise StageError(f"a json patch has to be a list of operations, and the template wrote {tree!r:.100}")
    return [each | {"path": f"/{action.root}{each['path']}"} for each in tree] if action.root else tree


def _only_for(write: Write, metadata: Object) -> Write:
    version = metadata.get("resourceVersion")
    if not version or not isinstance(write, Patch):
        return write
    if isinstance(write.patch, dict):
        return replace(write, patch={**write.patch, "metadata": {**(write.patch.get("metadata") or {}), "resourceVersion": version}})
    return replace(write, patch=[*write.patch, {"op": "replace", "path": "/metadata/resourceVersion", "value": version}])
