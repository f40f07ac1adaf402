"""IngressClass (networking.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/apis/networking/validation.
"""

import datetime

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported, required, too_long
from moorings_core.base.scheme.printer_column import AGE, NAME, NONE, Column, field_column
from moorings_core.base.scheme.validation.formats import domain_path, named
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.networking.ingress import validate_object_reference
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    parameters = obj.get("spec", {}).get("parameters")
    if parameters is not None:
        parameters.setdefault("scope", "Cluster")


SCOPES = ("Cluster", "Namespace")
MAX_CONTROLLER_LENGTH = 250


def validate(obj: Object) -> list[FieldError]:
    spec, path = spec_of(obj), SPEC / "controller"
    controller, parameters = spec.get("controller", ""), spec.get("parameters")
    found = [too_long(path, MAX_CONTROLLER_LENGTH)] if len(controller) > MAX_CONTROLLER_LENGTH else []
    found += domain_path(controller, path)
    if parameters is None:
        return found
    where = SPEC / "parameters"
    wrong = validate_object_reference(parameters, where)
    declared = [error for error in wrong if error.reason == "FieldValueRequired"]
    return found + [error for error in wrong if error not in declared] + _scope(parameters, where) + declared


def _scope(parameters: Object, path: Path) -> list[FieldError]:
    scope, home = parameters.get("scope"), parameters.get("namespace")
    if scope not in SCOPES:
        return [not_supported(path / "scope", scope, SCOPES)]
    if scope == "Cluster":
        return [] if home is None else [forbidden(path / "namespace", "`parameters.scope` is set to 'Cluster'")]
    if home is None:
        return [required(path / "namespace", "`parameters.scope` is set to 'Namespace'")]
    return named(home, path / "namespace", names.label)


def validate_update(new: Object, old: Object) -> list[FieldError]:
    after, before = (spec_of(o).get("controller", "") for o in (new, old))
    return [] if after == before else [invalid(SPEC / "controller", after, "field is immutable")]


def _parameters(ingress_class: Object, _: datetime.datetime) -> str:
    given = spec_of(ingress_class).get("parameters")
    if not given:
        return NONE
    return f"{given['kind']}.{given['apiGroup']}/{given['name']}" if given.get("apiGroup") else f"{given['kind']}/{given['name']}"


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_update,
    columns=(NAME, field_column("Controller", "spec.controller"), Column("Parameters", _parameters), AGE),
    has_generation=True,
    update_validation="first",
)
