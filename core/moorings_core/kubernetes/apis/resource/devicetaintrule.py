"""DeviceTaintRule (resource.k8s.io/v1): how it is defaulted, validated and shown."""

from moorings_core.base.scheme.field_errors import FieldError, Path, too_many
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column, since
from moorings_core.base.scheme.validation import declarative
from moorings_core.base.scheme.validation.conditions import conditions
from moorings_core.base.scheme.validation.formats import driver_name, named
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.resource import devices
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, spec_of, status_of

SELECTOR = Path("spec") / "deviceSelector"
TAINT = Path("spec") / "taint"
CONDITIONS = Path("status") / "conditions"
MAX_CONDITIONS = 8


def set_defaults(rule: Object) -> None:
    """Source: upstream's pkg/apis/resource/v1/defaults.go."""
    _taint(rule).setdefault("timeAdded", timestamps.now())


def prepare_for_update(new: Object, old: Object, subresource: str) -> None:
    """Tolerations count from when the taint got its effect. Source: upstream's pkg/registry/resource/devicetaintrule."""
    taint, before = _taint(new), _taint(old)
    if not subresource and taint.get("effect") != before.get("effect") and taint.get("timeAdded") == before.get("timeAdded"):
        taint["timeAdded"] = timestamps.now()


def validate(rule: Object) -> list[FieldError]:
    """Source: upstream's pkg/apis/resource/validation."""
    selector = spec_of(rule).get("deviceSelector") or {}
    checks = {"driver": driver_name, "pool": devices.pool_name, "device": _device_name}
    found = [
        error for field, check in checks.items() if selector.get(field) is not None for error in check(selector[field], SELECTOR / field)
    ]
    return found + devices.taint(_taint(rule), TAINT) + declarative.mark_late(devices.declared_taint(_taint(rule), TAINT))


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    listed = status_of(new).get("conditions") or ()
    return conditions(listed, CONDITIONS) + ([too_many(CONDITIONS, len(listed), MAX_CONDITIONS)] if len(listed) > MAX_CONDITIONS else [])


def _device_name(name: str, path: Path) -> list[FieldError]:
    return named(name, path, names.label)


def _taint(rule: Object) -> Object:
    return spec_of(rule).get("taint") or {}


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare_for_update=prepare_for_update,
    validate=validate,
    validate_status_update=validate_status_update,
    columns=(
        NAME,
        *(field_column(field.title(), f"spec.taint.{field}", "") for field in ("key", "value", "effect")),
        Column("TimeAdded", since("spec.taint.timeAdded")),
        AGE,
    ),
    allows_unconditional_update=False,
    has_generation=True,
    kept_on_status_update=ALL_METADATA,
)
