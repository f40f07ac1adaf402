"""The container restart rule RestartAllContainers: one container's exit restarts all containers of its pod. Pure.

Nothing is kept of it: runs that were made before that end are history, and whoever looks at the runtime sees which. The sandbox, its
address and the volumes stay. Source: KEP-5532.
"""

from dataclasses import replace

from moorings_core.base.component_helpers.restart_policy import ALL, action, restarts_all
from moorings_core.ports.objects import Object

from .runtime_pod_status import ContainerRun, RuntimePodStatus

# The type of the pod's condition; the reason of a container that waits to be started again, and of one that was ended for it.
CONDITION = "AllContainersRestarting"
WAITING = "RestartingAllContainers"

OVER = {"Succeeded": "PodCompleted", "Failed": "PodFailed"}
WAITING_TEXT = "all containers of the pod are started again"


def seen(pod: Object, observed: RuntimePodStatus) -> RuntimePodStatus:
    """Return what the runtime has of a pod with the last end that started everything again, if there was one."""
    if not restarts_all(pod["spec"]):
        return observed
    containers = {c["name"]: c for kind in ("initContainers", "containers") for c in pod["spec"].get(kind) or ()}
    ended = [run for name in containers for run in observed.runs.get(name, ()) if run.exited and _is_here(run, observed)]
    now = replace(observed, renewed=frozenset(containers))
    for run in sorted(ended, key=lambda run: run.detail.finished):
        # What was ended for an earlier end is over already: its exit code is nobody's wish.
        if not now.is_over(run) and action(containers[run.state.name], run.detail.exit_code) == ALL:
            now = replace(now, cause=run)
    return now


def _is_here(run: ContainerRun, observed: RuntimePodStatus) -> bool:
    """Whether a run is in the living sandbox: in a new one everything starts again anyway."""
    return observed.sandbox is None or run.state.sandbox == observed.sandbox.id


def was_ended(run: ContainerRun, observed: RuntimePodStatus) -> bool:
    """Whether a run was ended because all containers were started again."""
    return observed.cause is not None and observed.is_over(run) and run.detail.finished > observed.cause.detail.finished


def condition(pod: Object, observed: RuntimePodStatus, phase: str) -> list[Object]:
    """Return the condition that tells whether containers are being ended for it; none for pods without such a rule."""
    if not restarts_all(pod["spec"]):
        return []
    if phase in OVER:
        return [{"type": CONDITION, "status": "False", "reason": OVER[phase]}]
    if not any(observed.is_over(run) for run in observed.running):
        return [{"type": CONDITION, "status": "False"}]
    text = "a container exited with a code that restarts all containers"
    return [{"type": CONDITION, "status": "True", "reason": "RestartAllContainersStarted", "message": text}]
