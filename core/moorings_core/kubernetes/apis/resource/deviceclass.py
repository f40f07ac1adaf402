"""DeviceClass (resource.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/apis/resource/validation and types.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid
from moorings_core.base.scheme.printer_column import AGE, NAME
from moorings_core.base.scheme.validation import declarative
from moorings_core.base.scheme.validation.resource_names import is_extended
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.resource import devices
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    chosen, config, name = spec.get("selectors") or (), spec.get("config") or (), spec.get("extendedResourceName")
    found = devices.selectors(chosen, SPEC / "selectors")
    if len(config) <= devices.MAX_CONFIG:
        found += [error for i, each in enumerate(config) for error in devices.configuration(each, (SPEC / "config").at(i))]
    late = declarative.check_max_items(SPEC / "selectors", chosen, devices.MAX_SELECTORS)
    late += declarative.check_max_items(SPEC / "config", config, devices.MAX_CONFIG)
    late += [error for i, each in enumerate(config) for error in devices.declared_configuration(each, (SPEC / "config").at(i))]
    late += _extended(name, SPEC / "extendedResourceName") if name is not None else []
    return found + declarative.mark_late(late)


def _extended(name: str, path: Path) -> list[FieldError]:
    if is_extended(name):
        return []
    found: list[FieldError] = []
    if "/" not in name:
        found.append(invalid(path, name, "a name must be a domain-prefixed path, such as 'example.com/my-prop'"))
    elif "kubernetes.io/" in name:
        found.append(invalid(path, name, 'must not have "kubernetes.io/" domain'))
    if name.startswith("requests."):
        found.append(invalid(path, name, 'must not have "requests." prefix'))
    return found + [invalid(path, name, complaint) for complaint in names.label_key_complaints(f"requests.{name}")]


STRATEGY = Strategy(
    validate=validate,
    columns=(NAME, AGE),
    has_generation=True,
    returns_deleted=True,
)
