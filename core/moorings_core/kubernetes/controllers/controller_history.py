"""ControllerRevisions of DaemonSets and StatefulSets: the history behind `kubectl rollout history` and `undo`.

A template that returns gets the next revision number: a rollback. Source: upstream pkg/controller/history.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

import orjson

from moorings_core.client.resources import CONTROLLER_REVISIONS
from moorings_core.ports import timestamps
from moorings_core.ports.client import Create, Update
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object, Resource, name_of, namespace_of

from . import writes
from .controller_ref import ClaimedObjects, is_controlled_by, reference_to
from .deployment_revisions import template_hash
from .framework import Intent, LiveRead, Result, View

HASH = "controller-revision-hash"
"""The label of pods that says of which revision they are"""


class ControllerHistory(NamedTuple):
    """The revision of the current template (None until it is created), the older ones, oldest first, and the writes for both."""

    present: Object | None
    old: Sequence[Object]
    result: Result


def history_of(owner: Object, resource: Resource, claim: ClaimedObjects, view: View, label: str) -> ControllerHistory:
    """Return the history of an owner of a kind; label: under which the revision has its hash."""
    ordered = sorted(claim.owned, key=lambda revision: (revision.get("revision", 0), timestamps.created(revision)))
    data = _patch(owner)
    same = next((revision for revision in reversed(ordered) if revision.get("data") == data), None)
    if same is None:
        return ControllerHistory(None, ordered, _make(owner, resource, claim, view, label, _next(ordered)))
    old = [revision for revision in ordered if revision is not same]
    if same is ordered[-1]:
        return ControllerHistory(same, old, Result(claim.intents))
    newest = {**same, "revision": _next(ordered)}
    return ControllerHistory(
        newest, old, Result([*claim.intents, Intent(Update(CONTROLLER_REVISIONS, newest), ignored_errors=(NotFound,))])
    )


def template(revision: Object) -> Object:
    """Return the pod template that a revision keeps."""
    return {name: value for name, value in revision["data"]["spec"]["template"].items() if name != "$patch"}


def surplus(owner: Object, old: Sequence[Object], live: Collection[str]) -> list[Intent]:
    """Delete the oldest revisions beyond revisionHistoryLimit; live: names of those that pods still have."""
    dead = [revision for revision in old if name_of(revision) not in live]
    limit = owner["spec"].get("revisionHistoryLimit", 10)
    return [writes.delete(CONTROLLER_REVISIONS, revision) for revision in dead[: max(len(dead) - limit, 0)]]


def _make(owner: Object, resource: Resource, claim: ClaimedObjects, view: View, label: str, number: int) -> Result:
    """Create a revision. An existing one of that name with another template is a hash collision: count it and retry."""
    made = _revision(owner, label, number)
    question = LiveRead(CONTROLLER_REVISIONS, namespace_of(made), name_of(made))
    if any(isinstance(error, AlreadyExists) for error in view.errors):
        answer = view.answers.get(question)
        if answer is None:
            return Result(reads=[question])
        if isinstance(answer, dict) and not (is_controlled_by(answer, owner) and answer.get("data") == made["data"]):
            status = dict(owner.get("status", {}))
            status["collisionCount"] = status.get("collisionCount", 0) + 1
            return Result(writes.status(resource, owner, status))
    return Result([*claim.intents, Intent(Create(CONTROLLER_REVISIONS, made))])


def _revision(owner: Object, label: str, number: int) -> Object:
    metadata = owner["metadata"]
    digest = template_hash(owner["spec"]["template"], owner.get("status", {}).get("collisionCount", 0))
    return {
        "apiVersion": CONTROLLER_REVISIONS.api_version,
        "kind": CONTROLLER_REVISIONS.kind,
        "metadata": {
            "name": f"{metadata['name'][: 253 - 1 - len(digest)]}-{digest}",
            "namespace": metadata["namespace"],
            "labels": {**((owner["spec"]["template"].get("metadata") or {}).get("labels") or {}), label: digest},
            "annotations": dict(metadata.get("annotations") or {}),
            "ownerReferences": [reference_to(owner)],
        },
        "data": _patch(owner),
        "revision": number,
    }


def _patch(owner: Object) -> Object:
    """Return what `kubectl rollout undo` applies to the owner; in the order of names, for clients who compare it as text."""
    patch = {"spec": {"template": {**owner["spec"]["template"], "$patch": "replace"}}}
    ordered: Object = orjson.loads(orjson.dumps(patch, option=orjson.OPT_SORT_KEYS))
    return ordered


def _next(ordered: Sequence[Object]) -> int:
    return 1 + int(ordered[-1].get("revision", 0)) if ordered else 1
