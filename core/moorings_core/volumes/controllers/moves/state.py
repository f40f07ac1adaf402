"""A move with what the caches have of its claim, volumes and pods."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any

from moorings_core.base.component_helpers.volume_marks import FORGOTTEN, HOLD, is_mover, move_of, role_of
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_MOVES
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import Intent, PendingEvent, Result, View
from moorings_core.kubernetes.controllers.volumes.attachdetach import claim_keys
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Patch
from moorings_core.ports.objects import (
    Object,
    Resource,
    annotation_of,
    labels_of,
    name_of,
    namespace_of,
    owner_references_of,
    status_of,
    uid_of,
)
from moorings_core.volumes.controllers.mover_objects import BY_CLAIM, BY_MOVE
from moorings_core.volumes.volume_moves import FAILED, phase_of, uids_of

NEW = "new"
POLL_SECONDS = 1.0
"""Nodes, budgets and snapshots wake no move: one that has begun looks at them as often"""


@dataclass(frozen=True)
class MoveState:
    """What a reconcile knows."""

    move: Object
    view: View
    now: datetime

    @property
    def spec(self) -> Object:
        return dict(self.move["spec"])

    @property
    def status(self) -> Object:
        return status_of(self.move)

    @property
    def namespace(self) -> str:
        return namespace_of(self.move)

    @property
    def uid(self) -> str:
        return uid_of(self.move)

    @property
    def token(self) -> str:
        """The mark by which this attempt holds the claim."""
        return f"{self.uid}/{self.status.get('attempt', 0)}"

    @cached_property
    def claim(self) -> Object | None:
        """The claim, None where it is gone or another one has its name."""
        found = self.view.get(PERSISTENT_VOLUME_CLAIMS, self.spec["claimName"], self.namespace)
        owners = owner_references_of(self.move)
        planned = (owner["uid"] for owner in owners if (owner["kind"], owner["name"]) == ("PersistentVolumeClaim", self.spec["claimName"]))
        uid = self.status.get("claimUID") or next(planned, None)
        return found if found is not None and uid in (None, *uids_of(found)) else None

    @property
    def hold(self) -> str:
        """The token with which an attempt of this move holds the claim: in its annotation, or in the old volume's claimRef."""
        source = self.volume("source")
        marks = (annotation_of(self.claim, HOLD) if self.claim else "", holder_of(source) if source else "")
        return next((mark for mark in marks if mark.startswith(f"{self.uid}/")), "")

    @cached_property
    def users(self) -> list[Object]:
        """The pods on nodes that use the claim."""
        return users_of(self.view.by_index(PODS, BY_CLAIM, f"{self.namespace}/{self.spec['claimName']}"))

    @property
    def movers(self) -> Sequence[Object]:
        return self.view.by_index(PODS, BY_MOVE, f"{self.namespace}/{self.uid}")

    def side(self, name: str) -> Object:
        """Return a part of the status."""
        return self.status.get(name) or {}

    def volume(self, side: str) -> Object | None:
        """Return the PersistentVolume of "source" or "target"; None if it is gone, is another claim's, or is a forgotten target."""
        volume = self.view.get(PERSISTENT_VOLUMES, self.side(side).get("volume", ""))
        if volume is None:
            return None
        holder = volume["spec"].get("claimRef") or {}
        is_of_move = (holder.get("namespace"), holder.get("name")) == (self.namespace, self.name_of(NEW))
        uids = (self.status.get("claimUID"), self.claim and uid_of(self.claim))
        is_of_claim = holder_of(volume) in uids or holder_of(volume).startswith(f"{self.uid}/")
        is_of_claim |= holder_of(volume) == self.status.get("successorUID")
        return volume if (is_of_move or is_of_claim) and (side == "source" or role_of(volume) != FORGOTTEN) else None

    def name_of(self, part: str) -> str:
        """Return the name of an object that the move makes."""
        return own_name(self.move, part)

    def own_claim(self, part: str) -> Object | None:
        """Return a claim that the move has made."""
        found = self.view.get(PERSISTENT_VOLUME_CLAIMS, self.name_of(part), self.namespace)
        return found if found is not None and move_of(found) == self.uid else None

    def is_node_ready(self, side: str) -> bool:
        """Whether the node of "source" or "target" is Ready."""
        return conditions.is_true(self.view.get(NODES, self.side(side).get("node", "")) or {}, "Ready")

    def update(self, **fields: Any) -> Result:
        """Write fields of the status, None for those that go, on exactly the version that was read."""
        status = {name: value for name, value in {**self.status, **fields}.items() if value is not None}
        status["message"] = status.get("message", "")[:1024]
        intents = writes.status(VOLUME_MOVES, self.move, status)
        if intents and status.get("phase") != self.status.get("phase") and self.claim is not None:
            text = f"VolumeMove {name_of(self.move)}: {status['message'] or status['phase']}"
            note = PendingEvent(self.claim, "Warning" if status["phase"] == FAILED else "Normal", f"VolumeMove{status['phase']}", text)
            intents = [Intent(intents[0].write, note, ignored_errors=intents[0].ignored_errors)]
        return Result(intents, requeue_after=POLL_SECONDS)

    def wait(self, message: str) -> Result:
        """Stay in the phase, and say why."""
        return self.update(phase=phase_of(self.move), message=message)

    def fail(self, message: str) -> Result:
        """Give the move up; the claim keeps its volume."""
        return self.update(phase=FAILED, message=message, completionTime=timestamps.stamp(self.now))

    def do(self, intents: Iterable[Intent]) -> Result:
        """Return writes, and show what the API has refused of those before, such as a quota or a policy."""
        refused = [str(error) for error in self.view.errors if error.code in (400, 403, 422)]
        said = self.wait(f"waits for the API to accept: {refused[0]}").intents if refused else ()
        return Result([*intents, *said], requeue_after=POLL_SECONDS)


def holder_of(volume: Object) -> str:
    """Return the uid in a volume's claimRef, or ""."""
    return str((volume["spec"].get("claimRef") or {}).get("uid", ""))


def own_name(move: Object, part: str) -> str:
    """Return the name of an object that a move makes."""
    return f"move-{uid_of(move)[:13]}-{part}"


def users_of(pods: Iterable[Object]) -> list[Object]:
    """Return those of the pods of a claim that may write to it: all but movers, by name."""
    return sorted((pod for pod in pods if claim_keys(pod) and not is_mover(pod)), key=lambda pod: name_of(pod))


def workload_of(pod: Object) -> str:
    """Return what the pods of one workload have in common: those of a Deployment may be of several ReplicaSets."""
    owner, template = controller_of(pod), labels_of(pod).get("pod-template-hash", "")
    if owner is None:
        return uid_of(pod)
    return f"{namespace_of(pod)}/{owner['kind']}/{owner['name'].removesuffix(f'-{template}')}"


def patch(resource: Resource, obj: Object, change: Object, subresource: str = "") -> Intent:
    """Return a merge patch of exactly the version that was read."""
    metadata = obj["metadata"]
    guarded = {**change, "metadata": {**change.get("metadata", {}), "resourceVersion": metadata["resourceVersion"]}}
    return Intent(Patch(resource, metadata.get("namespace", ""), metadata["name"], guarded, subresource=subresource))
