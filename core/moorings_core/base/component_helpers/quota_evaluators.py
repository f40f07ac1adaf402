"""Quota evaluators: which resources of a ResourceQuota an object uses, how much, and whether the quota's scopes match it.

Source: upstream's quota evaluators (pods, services, persistentvolumeclaims, resourceclaims, plain counts).
"""

import datetime
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction

from moorings_core.base.scheme.selectors import LabelSelector, Requirement
from moorings_core.base.values.names import is_native
from moorings_core.ports.objects import Object, spec_of, status_of

from .qos import qos_class
from .resource_lists import (
    ONE,
    ZERO,
    Quantity,
    ResourceList,
    add_resources,
    max_resources,
    parse_quantity,
    parse_resources,
    total_pod_resources,
)
from .storage_class import class_of

Kind = tuple[str, str]
"""(group, plural)"""
ALIASES = {"configmaps", "resourcequotas", "replicationcontrollers", "secrets"}
IGNORED: frozenset[Kind] = frozenset({("", "bindings"), ("", "events"), ("events.k8s.io", "events")})
COMPUTE = ("cpu", "memory", "ephemeral-storage")
MUST_ASK = frozenset({"cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory"})
BY_CLASS = ".storageclass.storage.k8s.io/"
BY_DEVICE = ".deviceclass.resource.k8s.io/devices"
ALL_DEVICES = 32
POD_NAMES = frozenset({"count/pods", "pods", *COMPUTE, *(f"{kind}.{name}" for kind in ("requests", "limits") for name in COMPUTE)})


@dataclass(frozen=True, slots=True)
class Evaluator:
    """A quota evaluator: how objects of one resource count."""

    names: Callable[[str], bool]
    usage: Callable[[Object], ResourceList]
    in_scope: Callable[[Object, Object], bool]
    updates: bool = False
    """Whether an update may change an object's usage"""


def evaluator_of(kind: Kind) -> Evaluator:
    """Return the quota evaluator of a resource."""
    return _MEASURES.get(kind) or _counting(kind)


def count_name(kind: Kind) -> str:
    """Return the name under which objects of a resource are counted."""
    return f"count/{kind[1]}.{kind[0]}" if kind[0] else f"count/{kind[1]}"


def matching_resources(kind: Kind, names: Iterable[str]) -> list[str]:
    """Return those of a quota's resources that objects of a kind use."""
    fits = evaluator_of(kind).names
    return [name for name in names if fits(name)]


def scopes(spec: Object) -> Iterator[Object]:
    """Yield the scopes and scope selectors of a quota, all of which must match."""
    for name in spec.get("scopes") or ():
        yield {"scopeName": name, "operator": "Exists"}
    yield from (spec.get("scopeSelector") or {}).get("matchExpressions") or ()


def in_scopes(kind: Kind, spec: Object, obj: Object) -> bool:
    """Whether all scopes of a quota match an object."""
    holds = evaluator_of(kind).in_scope
    return all(holds(condition, obj) for condition in scopes(spec))


def kinds_of_quota(names: Iterable[str], known: Iterable[Kind]) -> list[Kind]:
    """Return the known kinds that a quota with these resources counts."""
    wanted = list(names)
    return [kind for kind in known if kind not in IGNORED and matching_resources(kind, wanted)]


def missing_requests(pod: Object, names: Iterable[str]) -> str:
    """Return the error where containers lack requests or limits that a quota requires, or ""."""
    wanted = sorted(MUST_ASK.intersection(names))
    if not wanted or (pod["spec"].get("resources") or {}).get("requests") or (pod["spec"].get("resources") or {}).get("limits"):
        return ""
    silent: dict[str, set[str]] = {}
    for container in [*(pod["spec"].get("containers") or ()), *(pod["spec"].get("initContainers") or ())]:
        resources = container.get("resources") or {}
        given = _compute(parse_resources(resources.get("requests")), parse_resources(resources.get("limits")))
        for name in wanted:
            if name not in given:
                silent.setdefault(name, set()).add(container["name"])
    listed = [f"{name} for: {','.join(sorted(containers))}" for name, containers in sorted(silent.items())]
    return f"must specify {'; '.join(listed)}" if listed else ""


def is_terminating(pod: Object) -> bool:
    """Whether a pod has a deadline: what the scopes Terminating and NotTerminating mean."""
    deadline = pod["spec"].get("activeDeadlineSeconds")
    return deadline is not None and deadline >= 0


def _pod(pod: Object) -> ResourceList:
    counted = {"count/pods": ONE}
    if pod.get("status", {}).get("phase") in ("Failed", "Succeeded") or _is_overdue(pod["metadata"]):
        return counted
    requests, limits = (total_pod_resources(pod, field, overhead=True, actual=True) for field in ("requests", "limits"))
    return counted | {"pods": ONE} | _compute(requests, limits)


def _is_overdue(metadata: Object) -> bool:
    """Whether a pod should be gone: one that hangs on a lost node does not keep others from being made."""
    grace, marked = metadata.get("deletionGracePeriodSeconds"), metadata.get("deletionTimestamp")
    if not marked or grace is None:
        return False
    end = datetime.datetime.fromisoformat(marked) + datetime.timedelta(seconds=grace)
    return datetime.datetime.now(datetime.UTC) > end


def _compute(requests: ResourceList, limits: ResourceList) -> ResourceList:
    found: ResourceList = {}
    for name, value in requests.items():
        if name in COMPUTE or name.startswith("hugepages-"):
            found |= {name: value, f"requests.{name}": value}
        elif not is_native(name):
            found[f"requests.{name}"] = value
    return found | {f"limits.{name}": limits[name] for name in COMPUTE if name in limits}


def _pod_name(name: str) -> bool:
    if name in POD_NAMES or name.startswith(("hugepages-", "requests.hugepages-")):
        return True
    return name.startswith("requests.") and not is_native(name)


def _pod_in_scope(condition: Object, pod: Object) -> bool:
    spec, name = pod["spec"], condition["scopeName"]
    match name:
        case "Terminating":
            return is_terminating(pod)
        case "NotTerminating":
            return not is_terminating(pod)
        case "BestEffort":
            return qos_class(pod) == "BestEffort"
        case "NotBestEffort":
            return qos_class(pod) != "BestEffort"
        case "PriorityClass":
            given = spec.get("priorityClassName")
            return _selected(condition, [given] if given else [])
        case "CrossNamespacePodAffinity":
            return _crosses_namespaces(spec.get("affinity") or {})
    return False


def _selected(condition: Object, values: Collection[str]) -> bool:
    if condition["operator"] == "Exists":
        return bool(values)
    key = condition["scopeName"]
    selector = LabelSelector((Requirement(key, condition["operator"], frozenset(condition.get("values") or ())),))
    return any(selector.matches({key: value}) for value in values) if values else selector.matches({})


def _crosses_namespaces(affinity: Object) -> bool:
    for kind in ("podAffinity", "podAntiAffinity"):
        given = affinity.get(kind) or {}
        terms = [*(given.get("requiredDuringSchedulingIgnoredDuringExecution") or ())]
        terms += [t.get("podAffinityTerm") or {} for t in given.get("preferredDuringSchedulingIgnoredDuringExecution") or ()]
        if any(term.get("namespaces") or term.get("namespaceSelector") is not None for term in terms):
            return True
    return False


def _service(service: Object) -> ResourceList:
    spec = service["spec"]
    ports, kind = spec.get("ports") or (), spec.get("type")
    opened = len(ports) if kind in ("NodePort", "LoadBalancer") else 0
    if kind == "LoadBalancer" and spec.get("allocateLoadBalancerNodePorts") is False:
        opened = sum(1 for port in ports if port.get("nodePort"))
    balancers = ONE if kind == "LoadBalancer" else ZERO
    counts = {"services.loadbalancers": balancers, "services.nodeports": Quantity(Fraction(opened))}
    return {"count/services": ONE, "services": ONE, **counts}


def _claim(claim: Object) -> ResourceList:
    found = {"persistentvolumeclaims": ONE, "count/persistentvolumeclaims": ONE}
    asked = ((claim["spec"].get("resources") or {}).get("requests") or {}).get("storage")
    if asked is not None:
        held = (status_of(claim).get("allocatedResources") or {}).get("storage")
        wanted = [parse_quantity(text) for text in (asked, held) if text is not None]
        most = max(wanted, key=lambda a: a.value)
        found["requests.storage"] = Quantity(Fraction(-(-most.value.numerator // most.value.denominator)), most.binary)
    storage_class = class_of(claim)
    if storage_class:
        by_class = ("persistentvolumeclaims", "requests.storage")
        found |= {f"{storage_class}{BY_CLASS}{name}": found[name] for name in by_class if name in found}
    return found


def _claim_name(name: str) -> bool:
    known = ("persistentvolumeclaims", "requests.storage")
    return name == "count/persistentvolumeclaims" or name in known or name.endswith(tuple(f"{BY_CLASS}{n}" for n in known))


def _claim_in_scope(condition: Object, claim: Object) -> bool:
    if condition["scopeName"] != "VolumeAttributesClass":
        return False
    return _selected(condition, volume_attributes_classes(claim))


def volume_attributes_classes(claim: Object) -> set[str]:
    """Return the VolumeAttributesClasses that a claim counts for: the wanted one, and those that its volume has or is given."""
    status = status_of(claim)
    names = [claim["spec"].get("volumeAttributesClassName"), status.get("currentVolumeAttributesClassName")]
    names.append((status.get("modifyVolumeStatus") or {}).get("targetVolumeAttributesClassName"))
    return {name for name in names if name}


def _devices(claim: Object) -> ResourceList:
    found = {count_name(("resource.k8s.io", "resourceclaims")): ONE}
    for request in (spec_of(claim).get("devices") or {}).get("requests") or ():
        choices = request.get("firstAvailable") or ([request["exactly"]] if request.get("exactly") else [])
        most: ResourceList = {}
        for choice in choices:
            number = ALL_DEVICES if choice.get("allocationMode") == "All" else choice.get("count", 0)
            most = max_resources(most, {f"{choice['deviceClassName']}{BY_DEVICE}": Quantity(Fraction(number))})
        found = add_resources(found, most)
    return found


def _counting(kind: Kind) -> Evaluator:
    group, plural = kind
    names = {count_name(kind)} | ({plural} if not group and plural in ALIASES else set())
    return Evaluator(names.__contains__, lambda obj: dict.fromkeys(names, ONE), _never)


def _never(condition: Object, obj: Object) -> bool:
    return False


_SERVICES = frozenset({"count/services", "services", "services.loadbalancers", "services.nodeports"})
_DEVICES = count_name(("resource.k8s.io", "resourceclaims"))
_MEASURES: dict[Kind, Evaluator] = {
    ("", "pods"): Evaluator(_pod_name, _pod, _pod_in_scope),
    ("", "services"): Evaluator(_SERVICES.__contains__, _service, _never, updates=True),
    ("", "persistentvolumeclaims"): Evaluator(_claim_name, _claim, _claim_in_scope, updates=True),
    ("resource.k8s.io", "resourceclaims"): Evaluator(lambda n: n == _DEVICES or n.endswith(BY_DEVICE), _devices, _never, updates=True),
}
