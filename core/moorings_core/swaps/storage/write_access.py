"""The workloads that can't write to a class' new volumes once the root of those belongs to root. Pure."""

from collections.abc import Callable, Iterator

from moorings_core.base.component_helpers.pod_templates import claim_templates, pod_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.kubernetes.controllers.pods import is_active, node_of
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName
from moorings_core.ports.objects import Object, namespace_of, spec_of
from moorings_core.volumes.controllers.future_pods import workloads

IsOfClass = Callable[[Object], bool]
"""Whether a claim or a claim template gets a volume of the class"""
ADVICE = "only root can write to a new volume, so give their pods a securityContext.fsGroup"


def write_access(view: View, is_of_class: IsOfClass) -> Forecast:
    """Return the workloads that are known not to run as root as a loss. For others only their images know, which is a note."""
    certain, possible = [], []
    waiting = [(PODS.kind, pod) for pod in view.all(PODS) if is_active(pod) and not node_of(pod) and controller_of(pod) is None]
    for kind, owner in (*workloads(view), *waiting):
        pod = owner if kind == PODS.kind else pod_of(owner)
        users = _writers(pod["spec"], set(_new_volumes(view, owner, pod, is_of_class)))
        if False in users:
            certain.append(ObjectName.of(kind, owner, kind))
        elif None in users:
            possible.append(ObjectName.of(kind, owner, kind))
    doubt = Loss(LossKind.FUNCTION, "if their images don't run as root, check", sorted(possible), ADVICE)
    return Forecast(
        [Loss(LossKind.FUNCTION, "write access to the new volumes of", sorted(certain), ADVICE)], notes=[str(doubt)] if possible else []
    )


def _new_volumes(view: View, owner: Object, pod: Object, is_of_class: IsOfClass) -> Iterator[str]:
    """Yield the names of a pod's volumes that the class has yet to create. A moved volume keeps its owner and mode."""
    yield from (template["metadata"].get("name") for template in claim_templates(owner) if is_of_class(template))
    for volume in pod["spec"].get("volumes") or ():
        if source := volume.get("persistentVolumeClaim"):
            claim = None if source.get("readOnly") else view.get(PERSISTENT_VOLUME_CLAIMS, source["claimName"], namespace_of(pod))
        else:
            claim = (volume.get("ephemeral") or {}).get("volumeClaimTemplate")
        if claim and not spec_of(claim).get("volumeName") and is_of_class({"metadata": {}} | claim):
            yield volume["name"]


def _writers(spec: Object, volumes: set[str]) -> set[bool | None]:
    """Return whether each container that may write to some volumes is root, or None if its image decides."""
    of_pod = spec.get("securityContext") or {}
    if of_pod.get("fsGroup") is not None:
        return set()

    def is_root(container: Object) -> bool | None:
        context = of_pod | (container.get("securityContext") or {})
        if context.get("runAsUser") is not None:
            return bool(context["runAsUser"] == 0)
        return False if context.get("runAsNonRoot") else None

    def written(container: Object) -> set[str]:
        return {mount["name"] for mount in container.get("volumeMounts") or () if not mount.get("readOnly")}

    starting = spec.get("initContainers") or ()
    prepared = {name for container in starting if is_root(container) is not False for name in written(container)}  # by chown, as is usual
    return {is_root(container) for container in (*starting, *spec.get("containers", ())) if written(container) & volumes - prepared}
