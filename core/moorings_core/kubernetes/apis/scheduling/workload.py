"""Workload (scheduling.k8s.io/v1beta1): templates from which a workload's controller makes PodGroups.

Source: upstream's pkg/registry/scheduling/workload and pkg/apis/scheduling/validation.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, forbidden, invalid, repeats, required
from moorings_core.base.scheme.printer_column import AGE, NAME
from moorings_core.base.scheme.validation.declarative import check_max_items, long_name, mark_late, short_name
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object

from .group_validation import DISABLED, immutable, validate_group, validate_group_update

SPEC = Path("spec")
TEMPLATES = SPEC / "podGroupTemplates"
MAX_TEMPLATES = 8


def validate(obj: Object) -> list[FieldError]:
    found = _has_templates(obj) + _controller(obj["spec"].get("controllerRef"))
    return _one_priority(obj) + mark_late(found + (check_max_items(TEMPLATES, _templates(obj), MAX_TEMPLATES) or _each(_templates(obj))))


def validate_update(new: Object, old: Object) -> list[FieldError]:
    found = _has_templates(new) + immutable(new["spec"], old["spec"], ("controllerRef",), SPEC)
    return _one_priority(new) + mark_late(found + _changes(_templates(new), {each["name"]: each for each in _templates(old)}))


def _templates(obj: Object) -> Sequence[Object]:
    return obj["spec"].get("podGroupTemplates") or ()


def _has_templates(obj: Object) -> list[FieldError]:
    return [] if _templates(obj) else [invalid(SPEC, "", "must specify one of: `podGroupTemplates`, `compositePodGroupTemplates`")]


def _one_priority(obj: Object) -> list[FieldError]:
    priorities = {(each.get("priorityClassName") or "", each.get("priority")) for each in _templates(obj)}
    return [invalid(SPEC, None, "detected multiple priority configurations")] if len(priorities) > 1 else []


def _controller(reference: Object | None) -> list[FieldError]:
    if reference is None:
        return []
    path = SPEC / "controllerRef"
    found = long_name(reference["apiGroup"], path / "apiGroup") if reference.get("apiGroup") else []
    for field in ("kind", "name"):
        if not reference.get(field):
            found.append(required(path / field))
        elif complaint := names.path_segment(reference[field]):
            found.append(invalid(path / field, reference[field], complaint))
    return found


def _duplicates(templates: Sequence[Object]) -> list[FieldError]:
    return [duplicate(TEMPLATES.at(i), templates[i]) for i in sorted(repeats(each.get("name") for each in templates))]


def _each(templates: Sequence[Object]) -> list[FieldError]:
    found = _duplicates(templates)
    for i, template in enumerate(templates):
        name, path = template.get("name"), TEMPLATES.at(i)
        found += (short_name(name, path / "name") if name else [required(path / "name")]) + validate_group(template, path)
    return found


def _changes(templates: Sequence[Object], before: Object) -> list[FieldError]:
    found = [forbidden(TEMPLATES.at(i), "item may not be added") for i, each in enumerate(templates) if each.get("name") not in before]
    found += [forbidden(TEMPLATES, "item may not be removed") for _ in before.keys() - {each.get("name") for each in templates}]
    return (
        check_max_items(TEMPLATES, templates, MAX_TEMPLATES)
        or found
        or _duplicates(templates)
        or [error for i, each in enumerate(templates) for error in validate_group_update(each, before[each["name"]], TEMPLATES.at(i))]
    )


def set_defaults(obj: Object) -> None:
    obj.setdefault("spec", {})


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_update,
    update_validation="alone",
    disabled_fields=[["spec.compositePodGroupTemplates"], *([f"spec.podGroupTemplates.*.{field}"] for field in DISABLED)],
    allows_unconditional_update=False,
    columns=(NAME, AGE),
)
