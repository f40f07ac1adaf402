"""PodGroups, Workloads and spec.schedulingGroup, on servers with the feature gate GenericWorkload."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from .cases import Case
from .peers import Request

PREFIX = "gangs:"
VERSION = "scheduling.k8s.io/v1beta1"
GROUPS, WORKLOADS = (f"/apis/{VERSION}/namespaces/default/{plural}" for plural in ("podgroups", "workloads"))
PODS = "/api/v1/namespaces/default/pods"
MERGE = {"Content-Type": "application/merge-patch+json"}
TABLE = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}
GANG, BASIC = {"schedulingPolicy": {"gang": {"minCount": 2}}}, {"schedulingPolicy": {"basic": {}}}
SPECS: dict[str, dict[str, Any]] = {
    "gang": GANG,
    "basic": BASIC,
    "no-policy": {},
    "both": {"schedulingPolicy": {"basic": {}, "gang": {"minCount": 1}}},
    "zero": {"schedulingPolicy": {"gang": {}}},
    "negative": {"schedulingPolicy": {"gang": {"minCount": -1}}},
    "all": GANG | {"disruptionMode": {"all": {}}},
    "no-mode": GANG | {"disruptionMode": {}},
    "class": GANG | {"priorityClassName": "system-node-critical"},
    "unknown-class": GANG | {"priorityClassName": "Unknown"},
    "priority": GANG | {"priority": 5},
    "off": GANG | {"preemptionPolicy": "Never", "schedulingConstraints": {"topology": [{"key": "a"}]}, "resourceClaims": [{"name": "a"}]},
}
CHANGES: dict[str, dict[str, Any]] = {
    "minCount": {"schedulingPolicy": {"gang": {"minCount": 3}}},
    "minCount below 1": {"schedulingPolicy": {"gang": {"minCount": -3}}},
    "policy": {"schedulingPolicy": {"gang": None, "basic": {}}},
    "mode and priority": {"disruptionMode": {"single": None, "all": {}}, "priority": 7},
}


def gangs() -> Iterator[Case]:
    """Yield the cases."""
    yield f"{PREFIX} discovery", [Request("GET", f"/apis/{VERSION}"), Request("GET", "/apis/scheduling.k8s.io")]
    for role in ("aggregate-to-view", "aggregate-to-edit", "kube-scheduler", "controller:podgroup-protection-controller"):
        yield f"{PREFIX} role {role}", [Request("GET", f"/apis/rbac.authorization.k8s.io/v1/clusterroles/system:{role}")]
    for part in (_groups(), _workloads(), _pods()):
        yield from ((f"{PREFIX} {name}", requests) for name, requests in part)


def _create(kind: str, name: str, spec: dict[str, Any]) -> Request:
    body = {"apiVersion": VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec}
    return Request("POST", GROUPS if kind == "PodGroup" else WORKLOADS, body)


def _groups() -> Iterator[Case]:
    references = {"of": {"workloadName": "w", "templateName": "t"}, "of-wrong": {"workloadName": "A b"}}
    for name, spec in (SPECS | {name: GANG | {"workloadRef": each} for name, each in references.items()}).items():
        yield f"group {name}", [_create("PodGroup", name, spec)]
    for name, change in CHANGES.items():
        yield f"group changes {name}", [Request("PATCH", f"{GROUPS}/gang", {"spec": change}, MERGE)]
    condition = {"type": "PodGroupInitiallyScheduled", "status": "True", "reason": "R", "lastTransitionTime": "2026-01-01T00:00:00Z"}
    for name, given in (("status", condition), ("wrong status", {"type": "A", "status": "Maybe"})):
        yield f"group {name}", [Request("PATCH", f"{GROUPS}/gang/status", {"status": {"conditions": [given]}}, MERGE)]
    yield "group table", [Request("GET", GROUPS, headers=TABLE)]
    yield "group deleted", [Request("DELETE", f"{GROUPS}/basic")]


def _workloads() -> Iterator[Case]:
    first, second = {"name": "a", **GANG}, {"name": "b", **GANG}
    lists = {name: [{"name": "a", **spec}] for name, spec in SPECS.items()}
    lists |= {"none": [], "twice": [first, first], "nine": [first] * 9, "mixed": [first, second | {"priority": 1}]}
    for name, templates in lists.items():
        yield f"workload {name}", [_create("Workload", name, {"podGroupTemplates": templates})]
    yield "workload controller", [_create("Workload", "c", {"podGroupTemplates": [first], "controllerRef": {"apiGroup": "A", "kind": "/"}})]
    changes = {"minCount": [first | CHANGES["minCount"]], "more": [first, second], "other": [second], "policy": [first | BASIC]}
    for name, templates in changes.items():
        yield f"workload changes {name}", [Request("PATCH", f"{WORKLOADS}/gang", {"spec": {"podGroupTemplates": templates}}, MERGE)]
    yield "workload table", [Request("GET", WORKLOADS, headers=TABLE)]


def _pods() -> Iterator[Case]:
    yield "account", [Request("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}})]
    for name, group in (("member", {"podGroupName": "gang"}), ("empty", {}), ("wrong", {"podGroupName": "A b"})):
        spec = {"containers": [{"name": "c", "image": "i"}], "automountServiceAccountToken": False, "schedulingGroup": group}
        yield f"pod {name}", [Request("POST", PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})]
