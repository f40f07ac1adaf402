"""ResourceClaimTemplate (resource.k8s.io/v1): how it is defaulted, validated and shown.

Sources: pkg/apis/resource/v1/defaults.go; upstream's pkg/apis/resource/validation and types.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid
from moorings_core.base.scheme.printer_column import AGE, NAME
from moorings_core.kubernetes.apis.resource import devices
from moorings_core.kubernetes.apis.resource.resourceclaim.defaults import set_claim_spec_defaults
from moorings_core.kubernetes.apis.resource.resourceclaim.validation import validate_claim_spec
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")
IMMUTABLE = "field is immutable"


def set_defaults(obj: Object) -> None:
    set_claim_spec_defaults(spec_of(spec_of(obj)))


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    return devices.template_metadata(spec.get("metadata") or {}, SPEC / "metadata") + validate_claim_spec(spec_of(spec), SPEC / "spec")


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return [] if new.get("spec") == old.get("spec") else [invalid(SPEC, new.get("spec"), IMMUTABLE)]


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_update,
    columns=(NAME, AGE),
    disabled_fields=(
        ("spec.spec.devices.requests.*.exactly.derivedAttributes", "spec.spec.devices.requests.*.firstAvailable.*.derivedAttributes"),
    ),
    returns_deleted=True,
)
