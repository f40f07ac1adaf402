"""RuntimeClass (node.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/api/persistentvolume, persistentvolumeclaim, storage and node, and the strategies of these kinds.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, repeats, required
from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.base.scheme.validation import declarative
from moorings_core.base.scheme.validation.formats import named, qualified
from moorings_core.base.scheme.validation.selectors_tolerations import tolerations
from moorings_core.base.scheme.warnings.node_labels import DEPRECATED
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.pod.validation.resource_requirements import resources
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object

IMMUTABLE = "field is immutable"


def validate(obj: Object) -> list[FieldError]:
    handler, scheduling = obj.get("handler") or "", obj.get("scheduling") or {}
    overhead, found = (obj.get("overhead") or {}).get("podFixed"), list[FieldError]()
    if overhead:
        found += resources({"limits": overhead}, Path("overhead"))
    for key, value in (scheduling.get("nodeSelector") or {}).items():
        found += [*qualified(key, _NODES), *named(value, _NODES, names.label_value)]
    given, path = scheduling.get("tolerations") or (), Path("scheduling.tolerations")
    found += tolerations(given, path)
    keys = [tuple(each.get(field, "") for field in ("key", "operator", "value", "effect")) for each in given]
    again = repeats(keys)
    found += [duplicate(path.at(i), _toleration_shown(each)) for i, each in enumerate(given) if i in again]
    return found + declarative.mark_late(declarative.short_name(handler, Path("handler")) if handler else [required("handler")])


_NODES = Path("scheduling.nodeSelector")
_TOLERATION = ("key", "operator", "value", "effect")


def _toleration_shown(given: Object) -> Object:
    """Return a toleration as upstream shows it: under the names of its own structure."""
    return {field.capitalize(): given.get(field, "") for field in _TOLERATION} | {"TolerationSeconds": given.get("tolerationSeconds")}


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return [] if new.get("handler") == old.get("handler") else declarative.mark_late([invalid("handler", None, IMMUTABLE)])


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about the nodes that a RuntimeClass chooses."""
    chosen = (new.get("scheduling") or {}).get("nodeSelector") or {}
    return [f"scheduling.nodeSelector: {DEPRECATED[key]}" for key in chosen if key in DEPRECATED]


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_update,
    warnings=warnings_on_write,
    columns=(NAME, field_column("Handler", "handler"), AGE),
    allows_unconditional_update=False,
    allows_create_on_update=True,
    update_validation="first",
)
