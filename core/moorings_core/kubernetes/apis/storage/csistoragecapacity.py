"""CSIStorageCapacity (storage.k8s.io/v1): how it is defaulted, validated and shown.

Sources: upstream's pkg/apis/storage/validation; upstream's pkg/api/persistentvolume, persistentvolumeclaim, storage and node, and the
strategies of these kinds.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid
from moorings_core.base.scheme.validation.formats import named
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.scheme.warnings.node_labels import selector
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.pod.validation.resource_requirements import not_negative
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object

IMMUTABLE = "field is immutable"


def validate(obj: Object) -> list[FieldError]:
    found = label_selector(obj.get("nodeTopology"), Path("nodeTopology"))
    found += named(obj.get("storageClassName", ""), Path("storageClassName"), names.subdomain)
    return found + (not_negative(obj["capacity"], Path("capacity")) if obj.get("capacity") is not None else [])


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return [invalid(field, new.get(field), IMMUTABLE) for field in ("nodeTopology", "storageClassName") if new.get(field) != old.get(field)]


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about the node topology of a CSIStorageCapacity."""
    return selector(new.get("nodeTopology"), Path("nodeTopology"))


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_update,
    warnings=warnings_on_write,
    allows_unconditional_update=False,
)
