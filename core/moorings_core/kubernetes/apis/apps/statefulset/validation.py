"""Validation of StatefulSets."""

from collections.abc import Callable, Mapping
from typing import Any

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, not_supported, required
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.apps.statefulset import claim_go_structs
from moorings_core.kubernetes.apis.core.persistentvolumeclaim.validation import claim_spec
from moorings_core.kubernetes.apis.core.workload import (
    count_or_share,
    go_rolling_update,
    is_zero,
    no_more_than_all,
    validate_not_negative,
    validate_not_negative_fields,
    validate_selector_and_template,
)
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")
IMMUTABLE = "field is immutable"
PARTITION: Mapping[str, int | None] = {"Partition": 0, "MaxUnavailable": None}


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    found = _stateful_ways(spec)
    for i, claim in enumerate(spec.get("volumeClaimTemplates") or ()):
        found += claim_spec(spec_of(claim), (SPEC / "volumeClaimTemplates").at(i) / "spec")
    found += validate_not_negative_fields(spec, "replicas", "minReadySeconds")
    if (spec.get("ordinals") or {}).get("start", 0) < 0:
        found.append(invalid(SPEC / "ordinals.start", spec["ordinals"]["start"], "must be greater than or equal to 0"))
    if spec.get("serviceName") and (complaint := names.label(spec["serviceName"])):
        found.append(invalid(SPEC / "serviceName", spec["serviceName"], complaint))
    return found + validate_selector_and_template(_as_made(spec), "statefulset", "StatefulSet", "")


def _as_made(spec: Object) -> Object:
    """Return a spec whose template is as the controller makes pods of it: named by itself, with the volumes that it claims."""
    template = spec.get("template") or {}
    pod = {k: v for k, v in spec_of(template).items() if k not in ("hostname", "subdomain")}
    claimed = [(claim.get("metadata") or {}).get("name", "") for claim in spec.get("volumeClaimTemplates") or ()]
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in dict.fromkeys(claimed)]
    pod["volumes"] = [*volumes, *(v for v in pod.get("volumes") or () if v.get("name", "") not in claimed)]
    return {**spec, "template": {**template, "spec": pod}}


def _stateful_ways(spec: Object) -> list[FieldError]:
    """Validate the policies of a StatefulSet for pods, updates and claims."""
    found: list[FieldError] = []
    management, update = spec.get("podManagementPolicy"), spec.get("updateStrategy") or {}
    if management not in ("OrderedReady", "Parallel"):
        where = SPEC / "podManagementPolicy"
        found.append(invalid(where, management, "must be 'OrderedReady' or 'Parallel'") if management else required(where))
    where, kind, rolling = SPEC / "updateStrategy", update.get("type"), update.get("rollingUpdate")
    if not kind:
        found.append(required(where))
    elif kind == "OnDelete" and rolling is not None:
        found.append(
            invalid(where / "rollingUpdate", go_rolling_update(rolling, PARTITION), "only allowed for updateStrategy 'RollingUpdate'")
        )
    elif kind == "RollingUpdate" and rolling:
        found += _stateful_rolling(rolling, where / "rollingUpdate")
    elif kind not in ("OnDelete", "RollingUpdate"):
        shown = {"Type": kind, "RollingUpdate": go_rolling_update(rolling, PARTITION)}
        found.append(invalid(where, shown, "must be 'RollingUpdate' or 'OnDelete'"))
    kept = spec.get("persistentVolumeClaimRetentionPolicy") or {}
    for field in ("whenDeleted", "whenScaled"):
        if kept.get(field) not in (None, "Retain", "Delete"):
            place = SPEC / "persistentVolumeClaimRetentionPolicy" / field
            found.append(not_supported(place, kept[field], ("Retain", "Delete")))
    return found


def _stateful_rolling(rolling: Object, path: Path) -> list[FieldError]:
    found, loss, where = validate_not_negative(rolling, path, "partition"), rolling.get("maxUnavailable"), path / "maxUnavailable"
    found += count_or_share(loss, where)
    if loss is not None and is_zero(loss):
        found.append(invalid(where, loss, "cannot be 0"))
    return found + no_more_than_all(loss, where)


def _as_it_is(value: object) -> object:
    return value


_STATEFUL_FIXED: Mapping[str, Callable[[Any], object]] = {
    "selector": _as_it_is,
    "volumeClaimTemplates": claim_go_structs.shown,
    "serviceName": _as_it_is,
    "podManagementPolicy": _as_it_is,
}
"""Immutable fields of a StatefulSet, with the way they are printed"""


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return [
        invalid(SPEC / field, show(new["spec"].get(field)), IMMUTABLE)
        for field, show in _STATEFUL_FIXED.items()
        if new["spec"].get(field) != old["spec"].get(field)
    ]
