"""The `Switch` of the chart's controller.

To hold a claim, the old volume's claimRef gets a uid that no claim has. A kubelet reads the volume anew for each pod and refuses to mount
it, whoever has created the pod. The claim shows as Lost meanwhile, so that the scheduler leaves new pods waiting.
Source: upstream's pkg/kubelet/volumemanager/populator, getPVSpec; pkg/scheduler/framework/plugins/volumebinding, podHasPVCs.
"""

from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.volume_marks import INCOMING, OUTGOING, move_of, role_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_MOVES
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.framework import Intent, LiveRead, Result, View
from moorings_core.ports.client import ObjectList
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import (
    Object,
    Resource,
    annotation_of,
    is_deleting,
    name_of,
    namespace_of,
    owner_references_of,
    status_of,
    uid_of,
)
from moorings_core.volumes.controllers.moves import records, templates
from moorings_core.volumes.controllers.moves.preflight import Refused, Wanted, requested
from moorings_core.volumes.controllers.moves.state import MoveState, holder_of, patch
from moorings_core.volumes.controllers.moves.switch import Switch, has_switched, reference, retained
from moorings_core.volumes.volume_moves import CLAIM_REQUEST, COPYING, FIRST_UID, phase_of

from . import claim_guard, movers, owners, preflight, recreation

LOST = "Lost"


class Recreating(Switch):
    """Deletes the pods and the claim, and creates the claim again."""

    has_agents = False

    def __init__(self, image: movers.MoverImage) -> None:
        self._image = image

    def claim_uid(self, claim: Object) -> str:
        return annotation_of(claim, FIRST_UID) or uid_of(claim)

    def check(self, claim: Object, source: Object, wanted: Wanted, users: Sequence[Object], view: View) -> None:
        preflight.check_claim(claim, users, view)
        preflight.check_volumes(source, wanted, users, view)

    def prepare(self, state: MoveState) -> Result | None:
        if state.spec.get("dryRun"):
            return _create_missing(state, movers.account(state))
        owners = [owner for owner in owner_references_of(state.move) if owner["kind"] != PERSISTENT_VOLUME_CLAIMS.kind]
        if len(owners) < len(owner_references_of(state.move)):  # the move has the record, so it must outlive the claim
            return state.do([patch(VOLUME_MOVES, state.move, {"metadata": {"ownerReferences": owners}})])
        target = state.volume("target")
        if state.claim is None or target is None:
            return state.do(())
        successor = recreation.successor(state, records.record_of(state.claim), target)
        return _create_missing(state, _own_objects(state)) or claim_guard.verify(state, successor)

    def mover(self, state: MoveState, pod: Object) -> Object:
        return movers.with_container(state, pod, self._image)

    def obstacle(self, state: MoveState) -> str:
        assert state.claim is not None
        if state.spec.get("dryRun"):
            return movers.trouble(state)
        if phase_of(state.move) == COPYING:
            try:
                preflight.check_claim(state.claim, state.users, state.view)
            except Refused as refusal:
                return f"waits: {refusal}"
            if any(map(templates.has_record, state.view.within(VOLUME_MOVES, state.namespace))):
                return "waits until another move has changed its StatefulSet"
            if predecessor := owners.awaited_predecessor(state):
                return f"waits for pod {predecessor} to be Ready: until then its StatefulSet would not replace {name_of(state.users[0])}"
            if state.spec.get("discardChanges") and not state.users:
                return ""
        return movers.trouble(state) or movers.not_running(state)

    def hold(self, state: MoveState) -> list[Intent]:
        source = state.volume("source")
        assert state.claim is not None
        assert source is not None
        if state.hold:
            return _show_phase(state.claim, LOST)
        change = retained(source, OUTGOING, {"uid": state.token})
        change["metadata"]["annotations"][CLAIM_REQUEST] = requested(state.claim)
        return [patch(PERSISTENT_VOLUMES, source, change)]

    def stop_pods(self, state: MoveState) -> Result | None:
        """Delete the pods once the sender has caught up, and tell it when they have ended. Only a live list proves that."""
        attempt = state.status["attempt"]
        if state.side("sender").get("stopAttempt") != attempt or state.status.get("stoppedAttempt") == attempt:
            return None
        running = _held(state, state.users)
        if not running:
            question = LiveRead(PODS, state.namespace)
            answer = state.view.answers.get(question)
            if isinstance(answer, ApiError):
                raise answer
            if not isinstance(answer, ObjectList):
                return Result(reads=[question])
            running = _held(state, answer.items)
        if not running:
            return state.update(stoppedAttempt=attempt)
        return state.do(writes.delete(PODS, pod) for pod in running if not is_deleting(pod))

    def switching(self, state: MoveState, source: Object, target: Object) -> Result:
        assert state.claim is not None
        if state.hold != state.token:
            return state.fail("the claimRef of the old volume was changed before the claim got the new one")
        if state.status.get("heldPods") and state.status.get("stoppedAttempt") != state.status["attempt"]:
            return state.fail("the mover has made its last round before the pods had ended")
        if role_of(target) != INCOMING or target["spec"].get("persistentVolumeReclaimPolicy") != "Retain":
            return state.do([patch(PERSISTENT_VOLUMES, target, retained(target, INCOMING, {}))])
        return state.update(claim=records.record_of(state.claim))

    def complete(self, state: MoveState) -> Result | None:
        return recreation.recreate(state) if state.side(recreation.RECORD) else None

    def release(self, state: MoveState) -> list[Intent]:
        source = state.volume("source")
        claim = None if has_switched(state) else state.claim
        if source is None:
            return []
        if state.hold:
            holder = reference(claim) if claim else {"uid": state.status["claimUID"]}
            return [patch(PERSISTENT_VOLUMES, source, {"spec": {"claimRef": holder}})]
        if claim is not None and holder_of(source) == uid_of(claim) and status_of(claim).get("phase") == LOST:
            return _show_phase(claim, "Bound")
        return []

    def expected_pods(self, state: MoveState) -> int:
        return owners.wanted_pods(state)

    def clean_up(self, state: MoveState) -> Result | None:
        found = _read(state, _own_objects(state))
        if isinstance(found, Result):
            return found
        left = [writes.delete(resource, obj) for resource, obj in found.items() if move_of(obj) == state.uid and not is_deleting(obj)]
        return Result(left, requeue_after=0) if left else None


def _show_phase(claim: Object, phase: str) -> list[Intent]:
    """The binder would write the same, but only at its next resync."""
    if status_of(claim).get("phase") == phase:
        return []
    return [patch(PERSISTENT_VOLUME_CLAIMS, claim, {"status": {"phase": phase}}, "status")]


def _held(state: MoveState, candidates: Iterable[Object]) -> list[Object]:
    held = state.status.get("heldPods") or ()
    return [pod for pod in candidates if uid_of(pod) in held and not pods.is_finished(pod)]


def _own_objects(state: MoveState) -> list[tuple[Resource, Object]]:
    return [*movers.account(state), *claim_guard.objects(state)]


def _create_missing(state: MoveState, wanted: Sequence[tuple[Resource, Object]]) -> Result | None:
    found = _read(state, wanted)
    if isinstance(found, Result):
        return found
    missing = [records.create(resource, obj) for resource, obj in wanted if resource not in found]
    return Result(state.do(missing).intents, requeue_after=0) if missing else None


def _read(state: MoveState, wanted: Sequence[tuple[Resource, Object]]) -> dict[Resource, Object] | Result:
    """Return those of some objects that exist, one of each resource; or first the reads that tell. No cache has these kinds."""
    questions = [LiveRead(resource, namespace_of(obj), name_of(obj)) for resource, obj in wanted]
    if any(question not in state.view.answers for question in questions):
        return Result(reads=questions)
    found = {}
    for question in questions:
        answer = state.view.answers[question]
        if isinstance(answer, dict):
            found[question.resource] = answer
        elif isinstance(answer, ApiError) and not isinstance(answer, NotFound):
            raise answer
    return found
