"""Dynamic resource allocation: taint rules, ranges of capacities, and who may write which part of a claim's status."""

from __future__ import annotations

from collections.abc import Iterator

from .access import RBAC, as_user, binding
from .cases import MERGE, Case, obj, path
from .peers import Request

API, GROUP, DRIVER = "resource.k8s.io/v1", "resource.k8s.io", "example.org"
TAINT = {"key": "example.org/broken", "effect": "NoExecute", "timeAdded": "2020-01-01T00:00:00Z"}
RULES = {
    "nothing": {},
    "an empty selector": {"deviceSelector": {}, "taint": TAINT},
    "empty names": {"deviceSelector": {"driver": "", "pool": "", "device": ""}, "taint": TAINT},
    "odd names": {
        "deviceSelector": {"driver": "A b", "pool": "a/B", "device": "a.b"},
        "taint": {"key": "a b", "value": "?", "effect": "Odd"},
    },
    "long names": {"deviceSelector": dict.fromkeys(("driver", "pool", "device"), "x" * 300), "taint": TAINT},
}
RANGES = {
    "fractions": ("0.5", {"min": "0.1", "step": "0.2", "max": "0.9"}),
    "a fractional default": ("1.5", {"min": "1", "step": "1"}),
    "less than a thousandth": ("1500u", {"min": "1u", "step": "1m"}),
    "a negative minimum": ("1", {"min": "-1", "step": "3"}),
    "too large a maximum": ("1", {"min": "1", "step": "1", "max": "100E"}),
}
DEVICE = {"driver": DRIVER, "pool": "p", "device": "d"}
FOREIGN = DEVICE | {"driver": "other.example.org"}
ON_NODE = {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["n"]}]}]}
ALLOCATED = {"allocation": {"devices": {"results": [{"request": "r", **each} for each in (DEVICE, FOREIGN)]}, "nodeSelector": ON_NODE}}
ACCOUNT = "system:serviceaccount:default:driver"


def devices() -> Iterator[Case]:
    """Yield all cases."""
    yield from _taint_rules()
    yield from _ranges()
    yield from _claim_status()


def _taint_rules() -> Iterator[Case]:
    rules, one = path(API, "devicetaintrules", "", ""), path(API, "devicetaintrules", "rule", "")
    for name, spec in RULES.items():
        yield f"devices: a taint rule of {name}", [Request("POST", f"{rules}?dryRun=All", obj(API, "DeviceTaintRule", "rule", spec=spec))]
    rule = obj(API, "DeviceTaintRule", "rule", spec={"taint": TAINT})
    done = [{"type": f"T{n}", "status": "True", "reason": "R", "lastTransitionTime": TAINT["timeAdded"]} for n in range(9)]
    requests = [Request("POST", rules, rule), Request("PUT", one, rule)]
    requests += [Request("PATCH", one, {"spec": {"taint": {"effect": "Odd", "key": ""}}}, headers=MERGE)]
    requests += [Request("PATCH", f"{one}/status", {"status": {"conditions": each}}, headers=MERGE) for each in (done, [{"type": "a b"}])]
    table = Request("GET", one, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})
    yield "devices: a taint rule changes", [*requests, table, Request("DELETE", one)]


def _ranges() -> Iterator[Case]:
    for name, (default, valid) in RANGES.items():
        capacity = {"c": {"value": "10", "requestPolicy": {"default": default, "validRange": valid}}}
        spec = {"driver": DRIVER, "pool": {"name": "p", "generation": 1, "resourceSliceCount": 1}, "nodeName": "n"}
        spec["devices"] = [{"name": "d", "allowMultipleAllocations": True, "capacity": capacity}]
        where = f"{path(API, 'resourceslices', '', '')}?dryRun=All"
        yield f"devices: a range of {name}", [Request("POST", where, obj(API, "ResourceSlice", "range", spec=spec))]


def _role(user: str, resource: str, verb: str, *names: str) -> list[Request]:
    name, status = f"claims-{user.rpartition(':')[2]}", {"apiGroups": [GROUP], "resources": ["resourceclaims/status"], "verbs": ["patch"]}
    rules = [status, {"apiGroups": [GROUP], "resources": [f"resourceclaims/{resource}"], "verbs": [verb], "resourceNames": list(names)}]
    return [
        Request("POST", path(RBAC, "clusterroles", "", ""), obj(RBAC, "ClusterRole", name, rules=rules)),
        Request("POST", path(RBAC, "clusterrolebindings", "", ""), binding(name, "ClusterRole", name, user, namespace="")),
    ]


def _claim_status() -> Iterator[Case]:
    def patch(status: dict, user: str, node: str = "") -> Request:
        extra = {"Impersonate-Extra-authentication.kubernetes.io%2Fnode-name": node} if node else {}
        return Request("PATCH", f"{path(API, 'resourceclaims', 'parts')}/status", {"status": status}, headers=MERGE | as_user(user) | extra)

    claim = obj(
        API, "ResourceClaim", "parts", spec={"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": DRIVER, "count": 2}}]}}
    )
    roles = [*_role("binder", "binding", "patch"), *_role("anywhere", "driver", "arbitrary-node:patch", DRIVER)]
    roles += _role(ACCOUNT, "driver", "associated-node:patch")
    yield "devices: roles for claims", [*roles, Request("POST", path(API, "resourceclaims"), claim)]
    yield "devices: who allocates", [patch(ALLOCATED, "anywhere"), patch(ALLOCATED, "binder"), patch(ALLOCATED, "anywhere")]
    reported, foreign = {"devices": [DEVICE]}, {"devices": [FOREIGN]}
    yield "devices: who reports", [patch(reported, "binder"), patch(reported, ACCOUNT, "m"), patch(reported, ACCOUNT, "n")]
    yield "devices: who withdraws a report", [patch({"devices": None}, user) for user in ("binder", "anywhere")]
    yield "devices: a report for another driver", [patch(foreign, "anywhere")]
