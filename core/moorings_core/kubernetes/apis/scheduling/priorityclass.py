"""PriorityClass (scheduling.k8s.io/v1): how it is defaulted, validated and shown."""

from moorings_core.base.scheme.field_errors import FieldError, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def set_defaults(obj: Object) -> None:
    obj.setdefault("preemptionPolicy", "PreemptLowerPriority")


SYSTEM_PRIORITY = 1_000_000_000
SYSTEM_CLASSES = {"system-node-critical": 2_000_001_000, "system-cluster-critical": 2_000_000_000}
PREEMPTION = ("PreemptLowerPriority", "Never")


def validate(obj: Object) -> list[FieldError]:
    name, value, policy = obj["metadata"].get("name", ""), obj.get("value", 0), obj.get("preemptionPolicy")
    found: list[FieldError] = []
    if name.startswith("system-") and (complaint := _no_system_class(name, value, default=bool(obj.get("globalDefault")))):
        text = f"priority class names with 'system-' prefix are reserved for system use only. error: {complaint}"
        found.append(forbidden("metadata.name", text))
    if not name.startswith("system-") and value > SYSTEM_PRIORITY:
        found.append(forbidden("value", f"maximum allowed value of a user defined priority is {SYSTEM_PRIORITY}"))
    if policy == "":
        found.append(required("preemptionPolicy"))
    elif policy not in (None, *PREEMPTION):
        found.append(not_supported("preemptionPolicy", policy, PREEMPTION))
    return found


def _no_system_class(name: str, value: int, *, default: bool) -> str:
    """Return why a system- PriorityClass is not one of the system's own, or ""."""
    if name not in SYSTEM_CLASSES:
        return f"{name} is not a known system priority class"
    if value != SYSTEM_CLASSES[name]:
        return f"value of {name} PriorityClass must be {SYSTEM_CLASSES[name]}"
    return f"globalDefault of {name} PriorityClass must be false" if default else ""


def validate_update(new: Object, old: Object) -> list[FieldError]:
    found = [forbidden("value", "may not be changed in an update.")] if new.get("value") != old.get("value") else []
    policy = new.get("preemptionPolicy")
    return found if policy == old.get("preemptionPolicy") else [*found, invalid("preemptionPolicy", policy, "field is immutable")]


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_update,
    columns=(
        NAME,
        field_column("Value", "value", 0, type="integer"),
        Column("Global-Default", lambda o, _: bool(o.get("globalDefault")), type="boolean"),
        AGE,
        field_column("PreemptionPolicy", "preemptionPolicy"),
    ),
    has_generation=True,
    updates_make_generations=False,
    update_validation="alone",
)
