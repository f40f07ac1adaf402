"""PodSecurity admission plugin: refuses pods, warns of workloads whose pods would be refused, and of existing pods when a
namespace's level changes.
"""

from collections.abc import Iterable, Mapping

from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.plugin import ANY, ClusterView, PluginStep
from moorings_core.ports.objects import Key, Object, labels_of, name_of, owner_references_of, spec_of

from .checks import Findings, evaluate
from .levels import PREFIX, Level, Policy, defaults, policy_of

MAX_CHECKED_PODS = 3000
IGNORED = frozenset({"exec", "attach", "binding", "eviction", "log", "portforward", "proxy", "status"})
WORKLOADS = (
    ("", "replicationcontrollers"),
    ("", "podtemplates"),
    ("apps", "replicasets"),
    ("apps", "deployments"),
    ("apps", "statefulsets"),
    ("apps", "daemonsets"),
    ("batch", "jobs"),
    ("batch", "cronjobs"),
)


def check_pod(cluster: ClusterView, a: Attributes) -> None:
    """Refuse a pod that the namespace's level forbids. Raises Forbidden."""
    if a.subresource in IGNORED or _is_exempt(cluster, a.key.namespace):
        return
    policy, wrong = _policy(cluster, a.key.namespace)
    if policy.is_open and not wrong:
        return
    if a.operation == "UPDATE" and not _is_significant(a.new["spec"], (a.old or {}).get("spec", {})):
        return
    findings = evaluate(policy.enforce, a.new["metadata"], a.new["spec"])
    a.context.annotate(f"{PREFIX}enforce-policy", str(policy.enforce))
    if findings:
        _note(a, policy, a.new["metadata"], a.new["spec"], {policy.enforce: findings}, warn=False)
        raise a.forbidden(f'violates PodSecurity "{policy.enforce}": {findings.detail}')
    _note(a, policy, a.new["metadata"], a.new["spec"], {policy.enforce: findings}, warn=True)


def check_workload(cluster: ClusterView, a: Attributes) -> None:
    """Warn of a workload whose pods the namespace would refuse or warn of."""
    if _is_exempt(cluster, a.key.namespace):
        return
    policy, _ = _policy(cluster, a.key.namespace)
    template = _template(a.new)
    if template and not policy.audit.name == policy.warn.name == "privileged":
        _note(a, policy, template.get("metadata") or {}, spec_of(template), {}, warn=True)


def check_namespace(cluster: ClusterView, a: Attributes) -> None:
    """Refuse invalid labels, and warn of pods that the new level would refuse. Raises Invalid."""
    default = defaults(cluster.config.server.pod_security)
    labels = labels_of(a.new)
    policy, wrong = policy_of(labels, default)
    old, old_wrong = policy_of(((a.old or {}).get("metadata") or {}).get("labels") or {}, default)
    if wrong and (a.operation == "CREATE" or wrong != old_wrong):
        raise to_invalid(a.resource, a.name, wrong)
    if a.operation == "UPDATE":
        relaxed = policy.enforce.minor == old.enforce.minor and policy.enforce.rank <= old.enforce.rank
        if policy.enforce == old.enforce or policy.enforce.name == "privileged" or relaxed:
            return
    if _is_exempt(cluster, a.key.name):
        a.context.warnings.extend(_exemption(a.key.name, policy, labels, default))
    elif a.operation == "UPDATE":
        a.context.warnings.extend(_warnings(cluster, a.key.name, policy.enforce))


def _note(a: Attributes, policy: Policy, metadata: Object, spec: Object, known: dict[Level, Findings], *, warn: bool) -> None:
    """Add audit annotations and warnings for the other levels; known: results computed before."""
    for level in (policy.audit, policy.warn) if warn else (policy.audit,):
        if level not in known:
            known[level] = evaluate(level, metadata, spec)
    if audited := known[policy.audit]:
        a.context.annotate(f"{PREFIX}audit-violations", f'would violate PodSecurity "{policy.audit}": {audited.detail}')
    if warn and (warned := known[policy.warn]):
        a.context.warnings.append(f'would violate PodSecurity "{policy.warn}": {warned.detail}')


def _policy(cluster: ClusterView, namespace: str) -> tuple[Policy, bool]:
    found = cluster.cache.collection("", "namespaces").get(Key("", namespace))
    labels = labels_of(found.object) if found is not None else {}
    policy, wrong = policy_of(labels, defaults(cluster.config.server.pod_security))
    return policy, bool(wrong)


def _is_exempt(cluster: ClusterView, namespace: str) -> bool:
    return namespace in cluster.config.server.pod_security.exempt_namespaces


def _template(obj: Object) -> Object | None:
    if obj.get("kind") == "PodTemplate":
        return obj.get("template")
    spec = spec_of(obj)
    if "jobTemplate" in spec:
        spec = spec_of(spec["jobTemplate"] or {})
    template: Object | None = spec.get("template")
    return template


def _is_significant(new: Object, old: Object) -> bool:
    """Whether an update of a pod changes what it runs."""
    for field in ("containers", "initContainers"):
        mine, theirs = new.get(field) or (), old.get(field) or ()
        if len(mine) != len(theirs) or any(c.get("image") != o.get("image") for c, o in zip(mine, theirs, strict=True)):
            return True
    known = {c["name"]: c for c in old.get("ephemeralContainers") or ()}
    added = new.get("ephemeralContainers") or ()
    return any(c["name"] not in known or known[c["name"]].get("image") != c.get("image") for c in added)


def _warnings(cluster: ClusterView, namespace: str, level: Level) -> list[str]:
    """Return which pods of a namespace a new level would refuse, those with one reason together."""
    pods = _one_of_each([s.object for s in cluster.cache.collection("", "pods").select(namespace)])
    by_reason: dict[str, list[str]] = {}
    for pod in pods[:MAX_CHECKED_PODS]:
        if findings := evaluate(level, pod["metadata"], pod["spec"]):
            by_reason.setdefault(findings.reason, []).append(name_of(pod))
    warnings = []
    if len(pods) > MAX_CHECKED_PODS:
        warnings.append(f"new PodSecurity enforce level only checked against the first {MAX_CHECKED_PODS} of {len(pods)} existing pods")
    if by_reason:
        warnings.append(f'existing pods in namespace "{namespace}" violate the new PodSecurity enforce level "{level}"')
    return warnings + sorted(f"{min(names)}{_others(len(names) - 1)}: {reason}" for reason, names in by_reason.items())


def _others(number: int) -> str:
    return {0: "", 1: " (and 1 other pod)"}.get(number, f" (and {number} other pods)")


def _one_of_each(pods: Iterable[Object]) -> list[Object]:
    """Return the pods with one of each controller first, so that a limit leaves out only more of the same."""
    first: list[Object] = []
    more: list[Object] = []
    seen: set[str] = set()
    for pod in pods:
        uid = next((r["uid"] for r in owner_references_of(pod) if r.get("controller")), None)
        (more if uid in seen else first).append(pod)
        if uid is not None:
            seen.add(uid)
    return first + more


def _exemption(namespace: str, policy: Policy, labels: Mapping[str, str], default: Policy) -> list[str]:
    if policy.is_open or policy == default:
        return []
    modes = {"enforce": policy.enforce, "audit": policy.audit, "warn": policy.warn}
    said = [
        f"{mode}={level}"
        for mode, level in modes.items()
        if level.name != "privileged" and (f"{PREFIX}{mode}" in labels or f"{PREFIX}{mode}-version" in labels)
    ]
    return [f'namespace "{namespace}" is exempt from Pod Security, and the policy ({", ".join(said)}) will be ignored']


VALIDATE = (
    PluginStep("PodSecurity", check_pod, ("CREATE", "UPDATE"), ("", "pods"), (ANY,)),
    *(PluginStep("PodSecurity", check_workload, ("CREATE", "UPDATE"), resource) for resource in WORKLOADS),
    PluginStep("PodSecurity", check_namespace, ("CREATE", "UPDATE"), ("", "namespaces")),
)
