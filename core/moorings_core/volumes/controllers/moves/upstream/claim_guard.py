"""The admission policy that lets only a move create its claim again.

Without it a StatefulSet, an operator or a GitOps controller could fill the gap with an empty claim. API servers load policies with a
delay, so dry runs show when it is in force. Source: upstream's "Validating Admission Policy".
"""

from moorings_core.base.component_helpers.volume_marks import MOVE
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, VALIDATING_ADMISSION_POLICIES, VALIDATING_ADMISSION_POLICY_BINDINGS
from moorings_core.kubernetes.controllers.framework import Result
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, Resource, annotations_of, name_of
from moorings_core.volumes.controllers.moves import records
from moorings_core.volumes.controllers.moves.state import MoveState
from moorings_core.volumes.volume_moves import RECREATED_BY

LOOK_SECONDS = 0.2


def objects(state: MoveState) -> list[tuple[Resource, Object]]:
    """Return the policy and its binding."""
    name = _name(state)
    rule = {
        "apiGroups": [""],
        "apiVersions": ["v1"],
        "operations": ["CREATE"],
        "resources": [PERSISTENT_VOLUME_CLAIMS.plural],
        "resourceNames": [state.spec["claimName"]],
    }
    validation = {
        "expression": f"has(object.metadata.annotations) && object.metadata.annotations[?'{RECREATED_BY}'].orValue('') == '{state.uid}'",
        "message": f"VolumeMove {name_of(state.move)} is moving this claim, and creates it again itself",
        "reason": "Forbidden",
    }
    policy = {
        "failurePolicy": "Fail",
        "matchConstraints": {
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": state.namespace}},
            "resourceRules": [rule],
        },
        "validations": [validation],
    }
    specs: list[tuple[Resource, Object]] = [
        (VALIDATING_ADMISSION_POLICIES, policy),
        (VALIDATING_ADMISSION_POLICY_BINDINGS, {"policyName": name, "validationActions": ["Deny"]}),
    ]
    metadata = {"name": name, "labels": {MOVE: state.uid}}
    return [(kind, {"apiVersion": kind.api_version, "kind": kind.kind, "metadata": metadata, "spec": spec}) for kind, spec in specs]


def verify(state: MoveState, successor: Object) -> Result | None:
    """Wait until the API refuses the claim of another program, and would admit the move's own."""
    annotations = {name: value for name, value in annotations_of(successor).items() if name != RECREATED_BY}
    foreign = successor | {"metadata": successor["metadata"] | {"annotations": annotations}}
    trials = [records.trial(PERSISTENT_VOLUME_CLAIMS, claim) for claim in (foreign, successor)]
    of_foreign, of_own = (state.view.answers.get(trial) for trial in trials)
    if of_foreign is None or of_own is None:
        return Result(reads=trials)
    if refusal := records.refusal(of_own):
        return state.wait(f"waits for the API to accept the claim with its new volume: {refusal}")
    if isinstance(of_foreign, ApiError) and _name(state) in str(of_foreign):
        return None
    return Result(state.wait(f"waits for the admission policy {_name(state)} to take effect").intents, requeue_after=LOOK_SECONDS)


def _name(state: MoveState) -> str:
    return f"moorings-move-{state.uid}"
