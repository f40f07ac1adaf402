"""The pods and claims that a workload's controller would create, and which pods of the same name it would keep. Pure."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from moorings_core.client import resources as r
from moorings_core.kubernetes.controllers import daemonset_pods, deployment_revisions, pods, statefulset_pods
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.ports.objects import Object, key_of, name_of, namespace_of, uid_of

from .snapshot import Snapshot

SCALABLE = (r.DEPLOYMENTS, r.STATEFUL_SETS, r.REPLICA_SETS, r.REPLICATION_CONTROLLERS, r.JOBS, r.CRON_JOBS, r.PODS)
WORKLOADS = {(each.api_version, each.kind): each for each in (*SCALABLE, r.DAEMON_SETS)}


class Rollout(NamedTuple):
    """The end of applying a workload. owner: what controls the new pods. ending: the present pods that go."""

    owner: Object
    new: Sequence[Object]
    ending: Sequence[Object]


def rollout(workload: Object, replicas: int | None, cluster: Snapshot, nodes: Sequence[Object]) -> Rollout:
    """Return what applying a workload with its defaults comes to; pods whose template stays the same stay."""
    owner, present = _owner(workload, cluster), _present(workload, cluster)
    same = [pod for pod in present if (controller_of(pod) or {}).get("uid") == uid_of(owner)]
    if workload["kind"] == "DaemonSet":
        has_one = {daemonset_pods.node_of(pod) for pod in same}
        kept, new = same, list(daemon_pods(owner, [node for node in nodes if name_of(node) not in has_one]))
    else:
        kept, new = _scaled(owner, same, size_of(workload) if replicas is None else replicas)
    staying = set(map(key_of, kept))
    return Rollout(owner, new, [pod for pod in present if key_of(pod) not in staying])


def size_of(workload: Object) -> int:
    """Return how many pods run at once; of a CronJob, those of one Job."""
    spec = _job(workload)["spec"]
    if workload["kind"] in ("Job", "CronJob"):
        wanted = spec.get("parallelism", 1)
        return 0 if spec.get("suspend") or workload["spec"].get("suspend") else int(min(wanted, spec.get("completions", wanted)))
    return int(spec.get("replicas", 1))


def daemon_pods(owner: Object, nodes: Sequence[Object]) -> Iterator[Object]:
    """Yield the pods of a DaemonSet for those of the nodes that should run one."""
    for name in (name_of(node) for node in nodes if daemonset_pods.may_run(owner, node)[0]):
        yield _named(daemonset_pods.pod_for(owner, name, _revision(owner)), f"{name_of(owner)}-{name}")


def claims_of(pod: Object, owner: Object | None = None) -> Iterator[tuple[str, Object]]:
    """Yield the name and the template of each claim that is made for a pod: by its StatefulSet, or for an ephemeral volume."""
    for template in (owner or {}).get("spec", {}).get("volumeClaimTemplates") or ():
        yield f"{name_of(template)}-{name_of(pod)}", template
    for volume in pod["spec"].get("volumes") or ():
        if "ephemeral" in volume:
            yield f"{name_of(pod)}-{volume['name']}", volume["ephemeral"]["volumeClaimTemplate"]


def _job(workload: Object) -> Object:
    return workload | {"kind": "Job", "spec": workload["spec"]["jobTemplate"]["spec"]} if workload["kind"] == "CronJob" else workload


def _owner(workload: Object, cluster: Snapshot) -> Object:
    """Return the cluster's controller that has the workload's template, else a new one."""
    if workload["kind"] in ("Pod", "Job", "CronJob"):
        return _job(workload)
    controllers = _controllers(workload, cluster)
    if same := next((each for each in controllers if deployment_revisions.same_template(each, workload)), None):
        return same
    if workload["kind"] != "Deployment":
        return workload
    made = deployment_revisions.new_set(workload, deployment_revisions.split_replica_sets(workload, ()))
    return made | {"metadata": made["metadata"] | {"uid": f"{uid_of(workload)}-set"}}


def _controllers(workload: Object, cluster: Snapshot) -> list[Object]:
    if workload["kind"] == "Deployment":
        return [each for each in cluster[r.REPLICA_SETS] if _belongs(each, workload)]
    return [each for each in cluster[WORKLOADS[workload["apiVersion"], workload["kind"]]] if key_of(each) == key_of(workload)]


def _belongs(obj: Object, workload: Object) -> bool:
    reference, (namespace, name) = controller_of(obj) or {}, key_of(workload)
    return (namespace_of(obj), reference.get("kind"), reference.get("name")) == (namespace, workload["kind"], name)


def _present(workload: Object, cluster: Snapshot) -> list[Object]:
    namespace = namespace_of(workload)
    active = [pod for pod in cluster[r.PODS] if namespace_of(pod) == namespace and pods.is_active(pod)]
    if workload["kind"] == "Pod":
        return [pod for pod in active if key_of(pod) == key_of(workload)]
    if workload["kind"] != "Deployment":
        return [pod for pod in active if _belongs(pod, workload)]
    sets = {uid_of(each) for each in _controllers(workload, cluster)}
    return [pod for pod in active if (controller_of(pod) or {}).get("uid") in sets]


def _scaled(owner: Object, same: Sequence[Object], size: int) -> tuple[list[Object], list[Object]]:
    """Return the pods that stay, and the new ones. Those are named NAME-new-N, where the API would choose a name."""
    name = name_of(owner)
    if owner["kind"] == "Pod":
        return [], [_named(owner, name if size == 1 else f"{name}-new-{number}") for number in range(size)]
    template = owner["spec"]["template"]
    if owner["kind"] == "StatefulSet":
        wanted = range(start := statefulset_pods.start_of(owner), start + size)
        kept = {number: pod for pod in same if (number := statefulset_pods.ordinal_of(pod)) in wanted}
        return list(kept.values()), [statefulset_pods.pod_of(owner, template, n, _revision(owner)) for n in wanted if n not in kept]
    staying = sorted(same, key=lambda pod: (not pod["spec"].get("nodeName"), not pods.is_ready(pod)))[:size]
    return staying, [_named(pods.from_template(template, owner, ""), f"{name}-new-{n}") for n in range(size - len(staying))]


def _revision(owner: Object) -> str:
    return deployment_revisions.template_hash(owner["spec"]["template"], 0)


def _named(pod: Object, name: str) -> Object:
    return pod | {"metadata": {field: value for field, value in pod["metadata"].items() if field != "generateName"} | {"name": name}}
