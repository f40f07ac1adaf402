"""The pods that workloads will create, from their templates. Pure."""

from collections.abc import Sequence

from moorings_core.ports.objects import Object, condition_status, is_deleting, name_of, namespace_of, owner_references_of, spec_of


def makes_pods(kind: str, workload: Object) -> bool:
    """Whether a workload may create pods again, now or once it is scaled up or resumed. A Deployment speaks for its ReplicaSets."""
    if kind == "ReplicaSet" and any(owner.get("controller") for owner in owner_references_of(workload)):
        return False
    has_ended = kind == "Job" and "True" in (condition_status(workload, "Complete"), condition_status(workload, "Failed"))
    return not has_ended and not is_deleting(workload)


def claim_templates(workload: Object) -> Sequence[Object]:
    """Return the claim templates of a StatefulSet; other workloads have none."""
    return [{"metadata": {}, "spec": {}} | template for template in workload["spec"].get("volumeClaimTemplates") or ()]


def claim_stem(workload: Object, claim_template: Object) -> str:
    """Return the name of a StatefulSet's claims without the ordinal."""
    return f"{claim_template['metadata'].get('name')}-{name_of(workload)}"


def pod_of(workload: Object, ordinal: str = "") -> Object:
    """Return a pod of any workload with a template. ordinal: that of a StatefulSet's replica, which gets its claims."""
    template = spec_of(workload["spec"].get("jobTemplate", workload)).get("template") or {}
    spec = spec_of(template)
    own = {each["metadata"].get("name"): f"{claim_stem(workload, each)}-{ordinal}" for each in claim_templates(workload) if ordinal}
    volumes = [volume for volume in spec.get("volumes") or () if volume.get("name") not in own]
    volumes += [{"name": name, "persistentVolumeClaim": {"claimName": claim}} for name, claim in own.items()]
    names = {"name": f"{name_of(workload)}-{ordinal}" if ordinal else name_of(workload), "namespace": namespace_of(workload)}
    return {"metadata": {**(template.get("metadata") or {}), **names}, "spec": spec | {"volumes": volumes}}
