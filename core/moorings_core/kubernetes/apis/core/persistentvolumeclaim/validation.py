"""Validation of PersistentVolumeClaims.

Source: upstream's pkg/apis/core/validation and pkg/apis/storage/validation.
"""

from collections.abc import Sequence

from moorings_core.base.component_helpers.volume_marks import is_switched
from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.validation.formats import named, qualified
from moorings_core.base.scheme.validation.resource_names import amounts
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.values import names
from moorings_core.base.values.names import is_native
from moorings_core.base.values.quantity import compare, parse
from moorings_core.ports.objects import Object, spec_of, status_of

SPEC = Path("spec")
MODES = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
VOLUME_MODES = ("Block", "Filesystem")
IMMUTABLE = "field is immutable"


def validate(obj: Object) -> list[FieldError]:
    return claim_spec(spec_of(obj), SPEC)


def claim_spec(spec: Object, path: Path) -> list[FieldError]:
    """Validate the spec of a PersistentVolumeClaim."""
    modes = spec.get("accessModes") or ()
    found = [] if modes else [required(path / "accessModes", "at least 1 access mode is required")]
    found += label_selector(spec.get("selector"), path / "selector") + validate_access_modes(modes, path)
    asked, where = ((spec.get("resources") or {}).get("requests") or {}).get("storage"), (path / "resources").at("storage")
    found += [required(where)] if asked is None else positive(asked, where)
    found += validate_class_name(spec.get("storageClassName"), path / "storageClassName")
    if spec.get("volumeMode") not in (None, *VOLUME_MODES):
        found.append(not_supported(path / "volumeMode", spec["volumeMode"], VOLUME_MODES))
    found += _sources(spec, path)
    return found + validate_class_name(spec.get("volumeAttributesClassName"), path / "volumeAttributesClassName")


def validate_class_name(name: str | None, path: Path) -> list[FieldError]:
    return named(name, path, names.subdomain) if name else []


def _sources(spec: Object, path: Path) -> list[FieldError]:
    old, new = spec.get("dataSource"), spec.get("dataSourceRef")
    found = [error for field in ("dataSource", "dataSourceRef") for error in _data_source(spec.get(field), path / field)]
    if old is None or new is None:
        return found
    if new.get("namespace"):
        found.append(invalid(path, {}, "may not be specified when dataSourceRef.namespace is specified"))
    elif any(old.get(field) != new.get(field) for field in ("apiGroup", "kind", "name")):
        found.append(invalid(path, {}, "must match dataSourceRef"))
    return found


def _data_source(given: Object | None, path: Path) -> list[FieldError]:
    if given is None:
        return []
    group, kind = given.get("apiGroup") or "", given.get("kind") or ""
    found = [required(path / field) for field in ("name", "kind") if not given.get(field)]
    if not group and kind != "PersistentVolumeClaim":
        found.append(invalid(path, kind, "must be 'PersistentVolumeClaim' when referencing the default apiGroup"))
    found += named(group, path / "apiGroup", names.subdomain) if group else []
    return found + named(given.get("namespace") or None, path / "namespace", names.label)


def positive(amount: object, where: Path) -> list[FieldError]:
    """Validate a quantity that has to be positive."""
    try:
        good = parse(str(amount)) > 0
    except ValueError as error:
        return [invalid(where, str(amount), str(error))]
    return [] if good else [invalid(where, str(amount), "must be greater than zero")]


FIXED = "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims"


def validate_update(new: Object, old: Object) -> list[FieldError]:
    after, before, status = new["spec"], old["spec"], status_of(old)
    bound = status.get("phase") == "Bound"
    free = {"volumeAttributesClassName", "resources"} if bound else set[str]()
    if not before.get("volumeName") or is_switched(new, old):
        free.add("volumeName")
    if before.get("storageClassName") is None and after.get("storageClassName") is not None:
        free.add("storageClassName")
    changed = sorted(field for field in {*before, *after} - free if before.get(field) != after.get(field))
    if bound and _fixed_resources(before) != _fixed_resources(after):
        changed.append("resources")
    found = [forbidden(SPEC, f"{FIXED}\nchanged: {', '.join(changed)}")] if changed else []
    found += [] if is_switched(new, old) else _shrunk(after, before, status)
    if before.get("volumeMode") != after.get("volumeMode"):
        found.append(invalid("volumeMode", after.get("volumeMode"), IMMUTABLE))
    return found + _class_kept(after, before, status)


def _fixed_resources(spec: Object) -> Object:
    """Return what of the resources of a bound claim stays: all but how much storage."""
    given = spec.get("resources") or {}
    return {**given, "requests": {k: v for k, v in (given.get("requests") or {}).items() if k != "storage"}}


def _shrunk(after: Object, before: Object, status: Object) -> list[FieldError]:
    was, now = (((spec.get("resources") or {}).get("requests") or {}).get("storage") or "0" for spec in (before, after))
    held = (status.get("capacity") or {}).get("storage") or "0"
    if compare(now, was) >= 0 or compare(now, held) > 0:
        return []
    return [forbidden(SPEC / "resources" / "requests" / "storage", "field can not be less than status.capacity")]


def _class_kept(after: Object, before: Object, status: Object) -> list[FieldError]:
    name, where = after.get("volumeAttributesClassName"), SPEC / "volumeAttributesClassName"
    if name == before.get("volumeAttributesClassName") or status.get("currentVolumeAttributesClassName") is None or name:
        return []
    what = "nil" if name is None else "empty string"
    return [forbidden(where, f"update to {what} is forbidden when status.currentVolumeAttributesClassName is not nil")]


RESIZES = (
    "ControllerResizeInProgress",
    "ControllerResizeInfeasible",
    "NodeResizeInProgress",
    "NodeResizeInfeasible",
    "NodeResizePending",
)


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    status, path = status_of(new), Path("status")
    found: list[FieldError] = []
    for name, state in (status.get("allocatedResourceStatuses") or {}).items():
        where = path / "allocatedResourceStatuses"
        found += _grown(name, where)
        if state not in RESIZES:
            found.append(not_supported(where, name, RESIZES))
    for name, amount in (status.get("allocatedResources") or {}).items():
        where = path / "allocatedResources"
        found += _grown(name, where) or amounts({name: amount}, where)
    return found


def _grown(name: str, path: Path) -> list[FieldError]:
    """Return whether a claim has no such resource."""
    found = qualified(name, path)
    return [not_supported(path, name, ("storage",))] if not found and is_native(name) and name != "storage" else found


def validate_access_modes(modes: Sequence[str], path: Path) -> list[FieldError]:
    found = [not_supported(path / "accessModes", m, MODES) for m in modes if m not in MODES]
    if "ReadWriteOncePod" in modes and any(m in MODES and m != "ReadWriteOncePod" for m in modes):
        found.append(forbidden(path / "accessModes", "may not use ReadWriteOncePod with other access modes"))
    return found
