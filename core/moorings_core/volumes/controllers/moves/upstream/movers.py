"""Mover pods that run the copier in a container, and the account with which they follow their move.

The Pod Security level `baseline` admits them. Source: upstream's "Pod Security Standards"; capabilities(7).
"""

import json
from dataclasses import dataclass

from moorings_core.base.component_helpers.volume_marks import MOVE
from moorings_core.client.resources import ROLE_BINDINGS, ROLES, SERVICE_ACCOUNTS, VOLUME_MOVES
from moorings_core.kubernetes.controllers import pods
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, Resource, condition_of, is_deleting, name_of, status_of
from moorings_core.volumes.controllers.moves.objects import metadata
from moorings_core.volumes.controllers.moves.preflight import kubectl
from moorings_core.volumes.controllers.moves.state import MoveState
from moorings_core.volumes.volume_moves import MOVER_PATHS

ACCOUNT = "mover"
REPORT_SECONDS = 20.0
CAPABILITIES = ["CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "MKNOD", "SETFCAP"]
"""To read every file, and to give its copy the same owner, mode and attributes"""
WITHOUT_SIDECARS = {"sidecar.istio.io/inject": "false", "linkerd.io/inject": "disabled"}


@dataclass(frozen=True, slots=True)
class MoverImage:
    """What the chart's values say of a mover's container."""

    name: str
    pull_policy: str = "IfNotPresent"
    pull_secrets: tuple[str, ...] = ()
    resources: Object | None = None


def with_container(state: MoveState, pod: Object, image: MoverImage) -> Object:
    """Return a mover pod that runs `moorings chart mover`. It has no fsGroup, which would change the files of the old volume."""
    own = pod["metadata"] | {"annotations": WITHOUT_SIDECARS}
    container = {
        "name": "mover",
        "image": image.name,
        "imagePullPolicy": image.pull_policy,
        "args": ["chart", "mover", f"--metadata={json.dumps(pod['metadata'])}", "--address=$(POD_IP)"],
        "env": [{"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}],
        "resources": image.resources or {},
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"], "add": CAPABILITIES}},
        "terminationMessagePolicy": "FallbackToLogsOnError",
        **_mounts(state, pod),
    }
    spec = pod["spec"] | {
        "serviceAccountName": state.name_of(ACCOUNT),
        "automountServiceAccountToken": True,
        "enableServiceLinks": False,
        "imagePullSecrets": [{"name": name} for name in image.pull_secrets],
        "securityContext": {"runAsUser": 0, "runAsGroup": 0, "seccompProfile": {"type": "RuntimeDefault"}},
        "terminationGracePeriodSeconds": 5,
        "containers": [container],
    }
    return pod | {"metadata": own, "spec": spec}


def account(state: MoveState) -> list[tuple[Resource, Object]]:
    """Return the objects that let a mover read its move and report to it. The chart's policy limits what it may report."""
    own = metadata(state, ACCOUNT)
    of_move = {"apiGroups": [VOLUME_MOVES.group], "resourceNames": [name_of(state.move)]}
    rules = [
        of_move | {"resources": [VOLUME_MOVES.plural], "verbs": ["get", "list", "watch"]},
        of_move | {"resources": [f"{VOLUME_MOVES.plural}/status"], "verbs": ["get", "patch"]},
    ]
    binding = {
        "roleRef": {"apiGroup": ROLES.group, "kind": ROLES.kind, "name": own["name"]},
        "subjects": [{"kind": SERVICE_ACCOUNTS.kind, "name": own["name"], "namespace": state.namespace}],
    }
    parts: list[tuple[Resource, Object]] = [(SERVICE_ACCOUNTS, {}), (ROLES, {"rules": rules}), (ROLE_BINDINGS, binding)]
    return [(resource, {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": own} | part) for resource, part in parts]


def not_running(state: MoveState) -> str:
    """Return which mover does not run, or "". While the claim is held, the kubelet can't start it again."""
    present = {name_of(pod): pod for pod in state.movers}
    for name in sorted({state.side(side)["pod"] for side in ("source", "target")}):
        pod = present.get(name)
        if pod is None or is_deleting(pod) or not pods.is_ready(pod):
            return f"waits for the mover to run: `kubectl -n {state.namespace} describe pod {name}`"
    return "" if state.side("sender") else "waits for the mover to report"


def trouble(state: MoveState) -> str:
    """Return why a mover makes no progress, as far as its pod shows that, or ""."""
    for pod in state.movers:
        for container in status_of(pod).get("containerStatuses") or ():
            reason = ((container.get("state") or {}).get("waiting") or {}).get("reason")
            if reason not in (None, "ContainerCreating"):
                return f"the mover does not start ({reason}): `{kubectl('describe pod', pod)}`"
        ready_since = (condition_of(pod, "Ready") or {}).get("lastTransitionTime")
        if pods.is_ready(pod) and not state.side("sender") and timestamps.since(ready_since, state.now) > REPORT_SECONDS:
            advice = f"a NetworkPolicy has to let pods with the label {MOVE} reach it"
            return f"the mover runs, but has not reached the API server: {advice}; see `{kubectl('logs', pod)}`"
    return ""


def _mounts(state: MoveState, pod: Object) -> Object:
    assert state.claim is not None
    sides = {
        volume["name"]: "source" if volume["persistentVolumeClaim"]["claimName"] == state.spec["claimName"] else "target"
        for volume in pod["spec"]["volumes"]
    }
    if state.claim["spec"].get("volumeMode") == "Block":
        return {"volumeDevices": [{"name": name, "devicePath": MOVER_PATHS[side]} for name, side in sides.items()]}
    return {"volumeMounts": [{"name": name, "mountPath": MOVER_PATHS[side], "readOnly": side == "source"} for name, side in sides.items()]}
