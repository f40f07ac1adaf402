"""IPAddress (networking.k8s.io/v1): how it is defaulted, validated and shown."""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column
from moorings_core.base.scheme.validation.declarative import mark_late
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

PARENT = Path("spec.parentRef")
IMMUTABLE = "field is immutable"


def validate(obj: Object) -> list[FieldError]:
    parent = spec_of(obj).get("parentRef")
    if parent is None:
        return [required(PARENT)]
    found: list[FieldError] = []
    if (group := parent.get("group")) and (complaint := names.subdomain(group)):
        found.append(invalid(PARENT / "group", group, complaint))
    for field in ("resource", "name"):
        if not parent.get(field):
            found += mark_late([required(PARENT / field)])
    for field in ("resource", "name", "namespace"):
        if parent.get(field) and (complaint := names.path_segment(parent[field])):
            found.append(invalid(PARENT / field, parent[field], complaint))
    return found


def validate_update(new: Object, old: Object) -> list[FieldError]:
    changed = new["spec"].get("parentRef") != old["spec"].get("parentRef")
    return mark_late([invalid(PARENT, None, IMMUTABLE)]) if changed else []  # upstream names no value either


def _parent(reference: Object) -> str:
    kind = f"{reference['resource']}.{reference['group']}" if reference.get("group") else str(reference.get("resource", ""))
    return "/".join(filter(None, (kind.lower(), reference.get("namespace"), reference.get("name")))) or "<none>"


STRATEGY = Strategy(
    validate_name=names.address,
    validate=validate,
    validate_update=validate_update,
    columns=(NAME, Column("ParentRef", lambda o, _: _parent(o["spec"].get("parentRef") or {})), AGE),
)
