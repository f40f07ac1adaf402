"""Validation of PersistentVolumes.

Source: upstream's pkg/apis/core/validation and pkg/apis/storage/validation.
"""

import math
import posixpath

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.validation.formats import named
from moorings_core.base.scheme.validation.selectors_tolerations import node_selector
from moorings_core.base.values import names
from moorings_core.base.values.quantity import parse
from moorings_core.kubernetes.apis.core.persistentvolume.sources import SOURCES, source
from moorings_core.kubernetes.apis.core.persistentvolumeclaim.validation import positive, validate_access_modes, validate_class_name
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")
VOLUME_MODES = ("Block", "Filesystem")
IMMUTABLE = "field is immutable"
POLICIES = ("Delete", "Recycle", "Retain")


def validate(obj: Object) -> list[FieldError]:
    return volume_spec(spec_of(obj), SPEC, obj["metadata"].get("name", ""))


def volume_spec(spec: Object, path: Path, name: str) -> list[FieldError]:
    """Validate the spec of a PersistentVolume; name is the volume's."""
    modes, capacity, affinity = spec.get("accessModes") or (), spec.get("capacity"), spec.get("nodeAffinity")
    found = (
        ([] if modes else [required(path / "accessModes")]) + validate_access_modes(modes, path) + _capacity(capacity, path / "capacity")
    )
    if spec.get("persistentVolumeReclaimPolicy", "") not in ("", *POLICIES):
        found.append(not_supported(path / "persistentVolumeReclaimPolicy", spec["persistentVolumeReclaimPolicy"], POLICIES))
    if affinity is not None:
        found += _affinity(affinity, path / "nodeAffinity")
    found += source(spec, path, name, bound=affinity is not None) + _recycled_root(spec, path)
    found += validate_class_name(spec.get("storageClassName"), path / "storageClassName")
    if spec.get("volumeMode") not in (None, *VOLUME_MODES):
        found.append(not_supported(path / "volumeMode", spec["volumeMode"], VOLUME_MODES))
    return found + _attributes(spec, path)


def _capacity(capacity: Object | None, path: Path) -> list[FieldError]:
    found = [] if capacity else [required(path)]
    if set(capacity or ()) != {"storage"}:
        found.append(not_supported(path, dict(sorted(capacity.items())) if capacity else None, ("storage",)))
    for name, value in (capacity or {}).items():
        whole = math.ceil(number) if (number := parse(value)) > 0 else math.floor(number)
        found += [invalid(path.at(name), whole, "must be a valid resource quantity")] if whole < 0 else []
        found += positive(value, path.at(name))
    return found


def _affinity(affinity: Object, path: Path) -> list[FieldError]:
    if affinity.get("required") is None:
        return [required(path / "required", "must specify required node constraints")]
    return node_selector(affinity["required"], path / "required")


def _recycled_root(spec: Object, path: Path) -> list[FieldError]:
    host = (spec.get("hostPath") or {}).get("path") or ""
    if posixpath.normpath(host or ".") not in ("/", "//") or spec.get("persistentVolumeReclaimPolicy") != "Recycle":
        return []
    return [forbidden(path / "persistentVolumeReclaimPolicy", "may not be 'recycle' for a hostPath mount of '/'")]


def _attributes(spec: Object, path: Path) -> list[FieldError]:
    name = spec.get("volumeAttributesClassName")
    if name is None:
        return []
    where = path / "volumeAttributesClassName"
    found = named(name, where, names.subdomain) if name else [required(where, "an empty string is disallowed")]
    if spec.get("csi") is None:
        found.append(required(path / "csi", "has to be specified when using volumeAttributesClassName"))
    return found


def validate_update(new: Object, old: Object) -> list[FieldError]:
    before = {field: old["spec"].get(field) for field in SOURCES}
    after = {field: new["spec"].get(field) for field in SOURCES}
    found: list[FieldError] = []
    if _without_expand_secret(after, before) != before:
        shown = ", ".join(field for field in SOURCES if after[field] != before[field])
        found.append(
            forbidden(SPEC / "persistentvolumesource", f"spec.persistentvolumesource is immutable after creation\nchanged: {shown}")
        )
    if new["spec"].get("volumeMode") != old["spec"].get("volumeMode"):
        found.append(invalid("volumeMode", new["spec"].get("volumeMode"), IMMUTABLE))
    if old["spec"].get("nodeAffinity") is not None and new["spec"].get("nodeAffinity") != old["spec"]["nodeAffinity"]:
        shown = new["spec"].get("nodeAffinity")
        found.append(invalid("nodeAffinity", shown, IMMUTABLE))
    if old["spec"].get("volumeAttributesClassName") is not None and new["spec"].get("volumeAttributesClassName") is None:
        found.append(forbidden(SPEC / "volumeAttributesClassName", "update from non-nil value to nil is forbidden"))
    return found


def _without_expand_secret(after: Object, before: Object) -> Object:
    """A secret for expansion may be added."""
    if not after.get("csi") or not before.get("csi") or before["csi"].get("controllerExpandSecretRef") is not None:
        return after
    return {**after, "csi": {k: v for k, v in after["csi"].items() if k != "controllerExpandSecretRef"}}
