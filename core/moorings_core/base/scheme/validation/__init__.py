"""Validation that all or many kinds share: metadata, string formats, conditions, selectors, resource names.

Every function returns the errors of one value, at its path, with upstream's messages. What single kinds have is in `kubernetes.apis`.
Start at `metadata`, which applies to every kind, and `formats`. `declarative` has the rules that upstream declares on its types.
"""

from collections.abc import Sequence

from moorings_core.base.limits import MAX_FIELD_ERRORS
from moorings_core.base.scheme.field_errors import FieldError, Path
from moorings_core.ports.errors import Invalid
from moorings_core.ports.objects import Object, Resource

_GROUPS = {"events.k8s.io": ""}
"""Groups that upstream's validation errors call by another name"""


def to_invalid(resource: Resource, name: str, errors: Sequence[FieldError]) -> Invalid:
    """Return the 422 answer that lists all errors, each once, up to a limit that no user's mistakes reach."""
    different = list(dict.fromkeys(errors))
    errors = different[:MAX_FIELD_ERRORS]
    listed = [str(e) for e in errors]
    if len(different) > len(errors):
        listed.append(f"and {len(different) - len(errors)} more errors")
    group = _GROUPS.get(resource.group, resource.group)
    kind = f"{resource.kind}.{group}" if group else resource.kind
    text = listed[0] if len(listed) == 1 else f"[{', '.join(listed)}]"
    causes = [{"reason": e.reason, "message": e.message, "field": e.field} for e in errors]
    details: Object = {"name": name, "group": group, "kind": resource.kind, "causes": causes}
    return Invalid(f'{kind} "{name}" is invalid: {text}', details={k: v for k, v in details.items() if v})


__all__ = ["FieldError", "Path", "to_invalid"]
