"""The pod, the container and the readiness behind a name of the grammar in `endpoints`."""

from contextlib import suppress

from moorings_core.client.resources import PODS
from moorings_core.ports.objects import Object, annotations_of, condition_of, name_of, owner_references_of

from . import endpoints, name_grammar
from .access import api_objects, pod_reasons
from .endpoints import BadEndpoint, Endpoint, NoSuchEndpoint
from .lab import Lab, LabError
from .name_grammar import Reference
from .node import container_exec
from .node.container_exec import Container

DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"


def pod(lab: Lab, text: str, namespace: str) -> Endpoint:
    """Return the first running pod; a bare name is a pod's even if a device has it too. Raises LabError."""
    return endpoints.resolve(lab, text if name_grammar.parse(text) else f"pod/{text}", namespace)


def container(lab: Lab, text: str, namespace: str, name: str) -> Container:
    """Return a container of the first running pod, by default the one that kubectl takes. Raises LabError."""
    owner = pod(lab, text, namespace)
    running = container_exec.containers(lab.layout, owner.node, owner.namespace, owner.name)
    name = name or _default_container(lab, owner)
    if not name and len(running) == 1:
        (name,) = running
    if name not in running:
        problem = f"has no running container {name!r}" if name else "needs the name of a container, as the API does not have the pod"
        raise NoSuchEndpoint(f"{owner} {problem}; running: {', '.join(sorted(running)) or 'none'}")
    return running[name]


def _default_container(lab: Lab, owner: Endpoint) -> str:
    """Ask even if only one runs: it may be an init container, or the sidecar of one that has crashed."""
    try:
        pods = api_objects.list_of(lab, PODS, owner.namespace, timeout=2)
    except LabError:
        return ""
    for each in pods:
        if name_of(each) == owner.name:
            return str(annotations_of(each).get(DEFAULT_CONTAINER) or each["spec"]["containers"][0]["name"])
    return ""


def obstacles(lab: Lab, reference: Reference) -> list[str]:
    """Return why pods are not all Ready, or nothing. No pod at all is an obstacle, as is an unfinished rollout. Raises LabError."""
    try:
        owner = None if reference.kind == "pod" else endpoints.object_of(lab, reference)
    except NoSuchEndpoint as error:
        return [str(error)]
    pods = [each for each in _members(lab, reference, owner) if _is_live(each)]
    if not pods:
        return [f"{reference} has no pod"]
    reasons = pod_reasons.describe(pods)
    if owner and reference.kind in ("deploy", "sts", "ds") and not _is_rolled_out(owner, len(pods)):
        reasons.append(f"the rollout of {reference} is not complete")
    return reasons


def ended_pods(lab: Lab, reference: Reference) -> list[Object]:
    """Return the pods of a name, selector or Job if they have all ended, and nothing will start another. Raises LabError."""
    if reference.kind == "pod":
        pods = _members(lab, reference, None)
        is_final = not reference.is_selector or not any(map(owner_references_of, pods))
        return pods if is_final and all(map(pod_reasons.has_ended, pods)) else []
    with suppress(NoSuchEndpoint):
        job = endpoints.object_of(lab, reference) if reference.kind == "job" else None
        if job and any((condition_of(job, name) or {}).get("status") == "True" for name in ("Complete", "Failed")):
            return list(filter(pod_reasons.has_ended, _members(lab, reference, job)))
    return []


def _members(lab: Lab, reference: Reference, owner: Object | None) -> list[Object]:
    if reference.is_selector:
        return api_objects.list_of(lab, PODS, reference.namespace, reference.name)
    if owner and reference.kind == "svc":
        labels = owner["spec"].get("selector")
        if not labels:
            raise BadEndpoint(f"{reference} has no selector, and so no pods")
        return api_objects.list_of(lab, PODS, reference.namespace, ",".join(f"{key}={value}" for key, value in labels.items()))
    pods = api_objects.list_of(lab, PODS, reference.namespace)
    if owner:
        return [each for each in pods if endpoints.belongs(each, reference)]
    return [each for each in pods if name_of(each) == reference.name]


def _is_live(member: Object) -> bool:
    return "deletionTimestamp" not in member["metadata"] and member["status"].get("phase") not in ("Succeeded", "Failed")


def _is_rolled_out(workload: Object, pods: int) -> bool:
    """Source: k8s.io/kubectl, polymorphichelpers/rollout_status.go."""
    spec = workload["spec"]
    status = workload.get("status", {})
    wanted = spec.get("replicas", status.get("desiredNumberScheduled"))
    if status.get("observedGeneration", 0) < workload["metadata"]["generation"] or pods != wanted:
        return False
    strategy = spec.get("updateStrategy", {})
    updated = status.get("updatedReplicas", status.get("updatedNumberScheduled", 0))
    return bool(strategy.get("type") == "OnDelete" or updated >= wanted - strategy.get("rollingUpdate", {}).get("partition", 0))
