"""Node (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/api/service/warnings.go and the strategies of these kinds.
"""

from __future__ import annotations

import datetime
import re
from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, forbidden, invalid, repeats
from moorings_core.base.scheme.printer_column import AGE, NAME, NONE, UNKNOWN, Column, field_column
from moorings_core.base.scheme.validation import legacy_ips
from moorings_core.base.scheme.validation.formats import named, qualified
from moorings_core.base.scheme.validation.resource_names import amounts
from moorings_core.base.scheme.validation.selectors_tolerations import validate_effect
from moorings_core.base.scheme.warnings.addresses import cidr
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, condition_of, labels_of, spec_of, status_of
from moorings_core.ports.ranges import routed_ranges, standby_ranges

SPEC = Path("spec")
_NODE_FACTS = (
    "machineID", "systemUUID", "bootID", "kernelVersion", "osImage", "containerRuntimeVersion", "kubeletVersion", "kubeProxyVersion",
    "operatingSystem", "architecture",
)  # fmt: skip


def set_defaults(obj: Object) -> None:
    """What a node has not reported yet is empty, not absent: typed clients print it."""
    spec = spec_of(obj)
    if spec.get("podCIDR") and (spec.get("podCIDRs") or [""])[0] != spec["podCIDR"]:  # the older field counts where they differ
        spec["podCIDRs"] = [spec["podCIDR"]]
    if spec.get("podCIDRs"):
        spec["podCIDR"] = spec["podCIDRs"][0]
    status = obj.setdefault("status", {})
    if status.get("capacity") and not status.get("allocatable"):
        status["allocatable"] = dict(status["capacity"])
    status.setdefault("daemonEndpoints", {}).setdefault("kubeletEndpoint", {"Port": 0})
    facts = status.setdefault("nodeInfo", {})
    for name in _NODE_FACTS:
        facts.setdefault(name, "")


def taints(given: Sequence[Object], path: Path) -> list[FieldError]:
    """Validate a node's taints."""
    found: list[FieldError] = []
    seen: set[tuple[str, str]] = set()
    for i, taint in enumerate(given):
        place, key, value, effect = path.at(i), taint.get("key", ""), taint.get("value", ""), taint.get("effect", "")
        found += [*qualified(key, place / "key"), *named(value, place / "value", names.label_value)]
        found += validate_effect(effect, place / "effect", optional=False)
        if (key, effect) in seen:
            shown = {"Key": key, "Value": value, "Effect": effect, "TimeAdded": taint.get("timeAdded")}
            found.append(duplicate(place, shown, "taints must be unique by key and effect pair"))
        seen.add((key, effect))
    return found


FEATURE = re.compile(r"[A-Z][a-zA-Z0-9]*(/[a-zA-Z0-9]+)*")
FEATURE_WORDS = (
    "must start with an UpperCamelCase segment, with subsequent segments separated by '/' (e.g., MyFeature or MyFeature/mySubFeature), "
    "and contain only alphanumeric characters and slashes"
)
POD_CIDRS = Path("spec.podCIDRs")


def validate(obj: Object) -> list[FieldError]:
    spec, status = spec_of(obj), status_of(obj)
    found = taints(spec.get("taints") or (), Path("metadata.taints"))
    found += [error for field in ("capacity", "allocatable") for error in amounts(status.get(field), Path("status") / field, keyed=False)]
    found += _features(status.get("declaredFeatures") or (), Path("status.declaredFeatures"))
    return found + _pod_cidrs(spec.get("podCIDRs") or [])


def _features(given: Sequence[str], path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    for i, name in enumerate(given):
        text = f'invalid feature name "{name}": '
        if len(name) > 253:
            found.append(invalid(path.at(i), name, f"{text}must be no more than 253 characters"))
        elif not FEATURE.fullmatch(name):
            found.append(invalid(path.at(i), name, text + FEATURE_WORDS))
        if i + 1 < len(given) and name == given[i + 1]:
            found.append(duplicate(path.at(i + 1), name))
        elif i + 1 < len(given) and name > given[i + 1]:
            found.append(invalid(path.at(i + 1), given[i + 1], "list must be sorted alphabetically"))
    return found


def _pod_cidrs(given: list[str]) -> list[FieldError]:
    found = [error for i, text in enumerate(given) for error in legacy_ips.cidr(text, POD_CIDRS.at(i))]
    versions = [network.version for text in given if (network := legacy_ips.network(text)) is not None]
    if len(given) > 1 and (len(given) > 2 or len(versions) < 2 or versions[0] == versions[1]):
        found.append(invalid(POD_CIDRS, given, "may specify no more than one CIDR for each IP family"))
    return found


def _exchanges_standby_ranges(new: Object, old: Object) -> bool:
    """Whether ranges only change places between spec.podCIDRs and the standby ones, so that all routes stay. Upstream has none."""
    return bool(standby_ranges(new) or standby_ranges(old)) and set(routed_ranges(new)) == set(routed_ranges(old))


def validate_update(new: Object, old: Object) -> list[FieldError]:
    after, before, status = spec_of(new), spec_of(old), status_of(new)
    addresses = status.get("addresses") or []
    again = repeats((a.get("type"), a.get("address")) for a in addresses)
    found = [duplicate(Path("status.addresses").at(i), _address(a)) for i, a in enumerate(addresses) if i in again]
    text = 'node updates may not change podCIDR except from "" to valid'
    had, has = before.get("podCIDRs") or [], after.get("podCIDRs") or []
    if _exchanges_standby_ranges(new, old):
        had = []
    if had and len(had) != len(has):
        found.append(forbidden(POD_CIDRS, text))
    elif had:
        found += [forbidden(POD_CIDRS, text) for was, now in zip(had, has, strict=True) if was != now]
    was, now = before.get("providerID") or "", after.get("providerID") or ""
    if was and was != now:
        what = "modified" if now else "cleared"
        found.append(invalid("spec.providerID", None, f"field cannot be {what} once set"))
    if (before.get("externalID") or "") != (after.get("externalID") or ""):
        found.append(forbidden("spec.externalID", "may not be updated"))
    return found


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    return validate(new) + validate_update(new, old)


def _address(given: Object) -> Object:
    return {"Type": given.get("type", ""), "Address": given.get("address", "")}


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a Node."""
    spec = spec_of(new)
    said = ["spec.configSource: the feature is removed"] if spec.get("configSource") else []
    if spec.get("externalID"):
        said.append("spec.externalID: this field is deprecated, and is unused by Kubernetes")
    return said + [text for i, given in enumerate(spec.get("podCIDRs") or ()) for text in cidr((SPEC / "podCIDRs").at(i), given)]


ROLE = "node-role.kubernetes.io/"


def _node_status(node: Object, _: datetime.datetime) -> str:
    ready = condition_of(node, "Ready")
    word = "Unknown" if ready is None else "Ready" if ready["status"] == "True" else "NotReady"
    return word + (",SchedulingDisabled" if node.get("spec", {}).get("unschedulable") else "")


def _kernel(node: Object, _: datetime.datetime) -> str:
    about = status_of(node).get("nodeInfo") or {}
    return (about.get("kernelVersion") or UNKNOWN) + (f" ({about['architecture']})" if about.get("architecture") else "")


def _roles(node: Object, _: datetime.datetime) -> str:
    return ",".join(sorted(k.removeprefix(ROLE) for k in labels_of(node) if k.startswith(ROLE))) or NONE


def _node_address(kind: str) -> Column:
    def read(node: Object, _: datetime.datetime) -> str:
        return next((a["address"] for a in node.get("status", {}).get("addresses", ()) if a["type"] == kind), NONE)

    return Column("Internal-IP" if kind == "InternalIP" else "External-IP", read, priority=1)


def initial_status(node: Object) -> Object:
    return dict(node.get("status", {}))


STRATEGY = Strategy(
    set_defaults=set_defaults,
    initial_status=initial_status,
    validate=validate,
    validate_update=validate_update,
    validate_status_update=validate_status_update,
    warnings=warnings_on_write,
    columns=(
        NAME,
        Column("Status", _node_status),
        Column("Roles", _roles),
        AGE,
        field_column("Version", "status.nodeInfo.kubeletVersion", ""),
        _node_address("InternalIP"),
        _node_address("ExternalIP"),
        field_column("OS-Image", "status.nodeInfo.osImage", UNKNOWN, priority=1),
        Column("Kernel-Version", _kernel, priority=1),
        field_column("Container-Runtime", "status.nodeInfo.containerRuntimeVersion", UNKNOWN, priority=1),
    ),
    disabled_fields=(("spec.configSource",), ("status.config",), ("spec.podPreemptionPolicy",)),
)
