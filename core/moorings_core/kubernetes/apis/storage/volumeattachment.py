"""VolumeAttachment (storage.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/apis/core/validation and pkg/apis/storage/validation.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, required
from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.base.scheme.validation import declarative
from moorings_core.base.scheme.validation.formats import driver_name, named
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.persistentvolume.sources import source
from moorings_core.kubernetes.apis.core.persistentvolumeclaim.validation import validate_access_modes
from moorings_core.kubernetes.apis.storage.storageclass import validate_immutable_fields
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    obj.setdefault("status", {}).setdefault("attached", False)


INLINE = "in the context of inline volumes"


def _inline(spec: Object, path: Path) -> list[FieldError]:
    """Validate a volume that an attachment itself describes."""
    found = [forbidden(path / field, f"may not be specified {INLINE}") for field in ("claimRef", "capacity") if spec.get(field)]
    if spec.get("csi") is None:
        found.append(required(path / "csi", f"has to be specified {INLINE}"))
    modes = spec.get("accessModes") or ()
    found += ([] if modes else [required(path / "accessModes")]) + validate_access_modes(modes, path)
    if spec.get("persistentVolumeReclaimPolicy", "") not in ("", "Retain"):
        found.append(forbidden(path / "persistentVolumeReclaimPolicy", f"may only be Retain {INLINE}"))
    if spec.get("nodeAffinity") is not None:
        found.append(forbidden(path / "nodeAffinity", f"may not be specified {INLINE}"))
    found += source(spec, path, "", bound=False)
    if spec.get("storageClassName"):
        found.append(forbidden(path / "storageClassName", f"may not be specified {INLINE}"))
    if spec.get("volumeMode") not in (None, "Filesystem"):
        found.append(forbidden(path / "volumeMode", f"may not specify volumeMode other than Filesystem {INLINE}"))
    return found


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    given, where = spec.get("source") or {}, SPEC / "source"
    volume, inline = given.get("persistentVolumeName"), given.get("inlineVolumeSpec")
    one = "must specify exactly one of inlineVolumeSpec and persistentVolumeName"
    found: list[FieldError] = []
    if volume is None and inline is None:
        found.append(required(where, one))
    elif volume is not None and inline is not None:
        found.append(forbidden(where, one))
    elif volume == "":
        found.append(required(where / "persistentVolumeName", "must specify non empty persistentVolumeName"))
    elif inline is not None:
        found += _inline(inline, where / "inlineVolumeSpec")
    found += named(spec.get("nodeName") or "", SPEC / "nodeName", names.subdomain)
    found += named(volume, where / "persistentVolumeName", names.subdomain)
    return found + declarative.mark_late(declarative.driver_name(spec.get("attacher") or "", SPEC / "attacher"))


def validate_update(new: Object, old: Object) -> list[FieldError]:
    if new.get("spec") == old.get("spec"):
        return validate(new)
    # a part of what may not change is not looked at by what is declared on it
    found = [error for error in validate(new) if not error.late]
    return driver_name(spec_of(new).get("attacher") or "", SPEC / "attacher") + found + validate_immutable_fields("spec")(new, old)


STRATEGY = Strategy(
    set_defaults=set_defaults,
    initial_status=lambda _: {"attached": False},
    validate=validate,
    validate_update=validate_update,
    columns=(
        NAME,
        field_column("Attacher", "spec.attacher", format="name"),
        field_column("PV", "spec.source.persistentVolumeName", ""),
        field_column("Node", "spec.nodeName"),
        field_column("Attached", "status.attached", False, type="boolean"),
        AGE,
    ),
    returns_deleted=True,
    allows_unconditional_update=False,
    kept_on_status_update=ALL_METADATA,
    update_validation="alone",
)
