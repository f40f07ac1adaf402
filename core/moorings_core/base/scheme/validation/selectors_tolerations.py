"""Validation of selectors and tolerations: label selectors, node selectors, tolerations, taint effects.

The scheduler and the controllers rely on them: what is stored has the fields that they read.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.validation.formats import named, qualified
from moorings_core.base.values import names
from moorings_core.ports.objects import Object

EFFECTS = ("NoExecute", "NoSchedule", "PreferNoSchedule")
FIELD_KEYS = ("metadata.name",)
OPERATORS = ("Equal", "Exists", "")
NOT_AN_OPERATOR = "not a valid selector operator"
_SET_OPERATORS = ("In", "NotIn", "Exists", "DoesNotExist")


def node_selector(selector: Object, path: Path) -> list[FieldError]:
    """Validate a NodeSelector."""
    terms = selector.get("nodeSelectorTerms") or ()
    if not terms:
        return [required(path / "nodeSelectorTerms", "must have at least one node selector term")]
    return [e for i, term in enumerate(terms) for e in validate_term(term, (path / "nodeSelectorTerms").at(i))]


def label_selector(selector: Object | None, path: Path) -> list[FieldError]:
    """Validate a LabelSelector; None selects nothing and is right."""
    found: list[FieldError] = []
    for key, value in ((selector or {}).get("matchLabels") or {}).items():
        found += [*qualified(key, path / "matchLabels"), *named(value, path / "matchLabels", names.label_value)]
    for i, expression in enumerate((selector or {}).get("matchExpressions") or ()):
        place = (path / "matchExpressions").at(i)
        found += _values(expression, place) if expression.get("operator") in _SET_OPERATORS else [_bad_operator(expression, place)]
        found += _key_and_values(expression, place)
    return found


def tolerations(given: Sequence[Object], path: Path) -> list[FieldError]:
    """Validate tolerations."""
    return [e for i, toleration in enumerate(given) for e in _toleration(toleration, path.at(i))]


def validate_term(term: Object, path: Path, *, any_value: bool = False) -> list[FieldError]:
    """Validate a term; any_value: values that no label can have are let be."""
    found: list[FieldError] = []
    for i, expression in enumerate(term.get("matchExpressions") or ()):
        place = (path / "matchExpressions").at(i)
        wrong = _expression(expression, place)
        found += [error for error in wrong if not (any_value and error.field.startswith(f"{place}.values["))]
    for i, field in enumerate(term.get("matchFields") or ()):
        found += _field(field, (path / "matchFields").at(i))
    return found


def _expression(expression: Object, path: Path) -> list[FieldError]:
    operator, values = expression.get("operator"), expression.get("values") or ()
    if operator in ("Gt", "Lt"):
        text = "must be specified single value when `operator` is 'Lt' or 'Gt'"
        return ([] if len(values) == 1 else [required(path / "values", text)]) + _key_and_values(expression, path)
    found = _values(expression, path) if operator in _SET_OPERATORS else [_bad_operator(expression, path)]
    return found + _key_and_values(expression, path)


def _field(field: Object, path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    if field.get("operator") not in ("In", "NotIn"):
        found.append(_bad_operator(field, path))
    elif len(field.get("values") or ()) != 1:
        found.append(required(path / "values", "must be only one value when `operator` is 'In' or 'NotIn' for node field selector"))
    if field.get("key") not in FIELD_KEYS:
        return [*found, invalid(path / "key", field.get("key", ""), "not a valid field selector key")]
    values = enumerate(field.get("values") or ())
    return found + [error for i, value in values for error in named(value, (path / "values").at(i), names.subdomain)]


def _values(expression: Object, path: Path) -> list[FieldError]:
    values, sets = expression.get("values") or (), expression["operator"] in ("In", "NotIn")
    if sets and not values:
        return [required(path / "values", "must be specified when `operator` is 'In' or 'NotIn'")]
    if not sets and values:
        return [forbidden(path / "values", "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")]
    return []


def _key_and_values(expression: Object, path: Path) -> list[FieldError]:
    found = qualified(expression.get("key", ""), path / "key")
    values = enumerate(expression.get("values") or ())
    return found + [error for i, value in values for error in named(value, (path / "values").at(i), names.label_value)]


def _bad_operator(expression: Object, path: Path) -> FieldError:
    return invalid(path / "operator", expression.get("operator", ""), NOT_AN_OPERATOR)


def validate_effect(effect: str, path: Path, *, optional: bool) -> list[FieldError]:
    if not effect:
        return [] if optional else [required(path)]
    return [] if effect in EFFECTS else [not_supported(path, effect, ("NoSchedule", "PreferNoSchedule", "NoExecute"))]


def _toleration(toleration: Object, path: Path) -> list[FieldError]:
    operator, key, value, effect = (toleration.get(field, "") for field in ("operator", "key", "value", "effect"))
    found = qualified(key, path / "key") if key else []
    if not key and operator != "Exists":
        text = 'operator must be Exists when `key` is empty, which means "match all values and all keys"'
        found.append(invalid(path / "operator", operator, text))
    if toleration.get("tolerationSeconds") is not None and effect != "NoExecute":
        found.append(invalid(path / "effect", effect, "effect must be 'NoExecute' when `tolerationSeconds` is set"))
    if operator not in OPERATORS:
        numeric = ("Lt", "Gt") if operator in ("Lt", "Gt") else ()
        found.append(not_supported(path / "operator", operator, ("Equal", "Exists", *numeric)))
    elif operator != "Exists":
        found += named(value, path / "operator", names.label_value)
    elif value:
        found.append(invalid(path / "operator", value, "value must be empty when `operator` is 'Exists'"))
    return found + validate_effect(effect, path / "effect", optional=True)
