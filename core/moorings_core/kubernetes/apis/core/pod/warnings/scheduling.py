"""Warnings about scheduling constraints: deprecated node labels, and selectors that match nothing.

Source: upstream's pkg/api/pod/warnings.go and pkg/api/node/util.go.
"""

from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.warnings.node_labels import DEPRECATED, expressions
from moorings_core.base.values import names
from moorings_core.ports.objects import Object

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
NOTHING = "a null labelSelector results in matching no pod"


def nodes(spec: Object, path: str) -> list[str]:
    """Return the warnings about node selectors and node affinity."""
    found: list[str] = []
    for key in spec.get("nodeSelector") or ():
        if key in DEPRECATED:
            found.append(f"{path}.nodeSelector[{key}]: {DEPRECATED[key]}")
    affinity = (spec.get("affinity") or {}).get("nodeAffinity")
    if affinity:
        where = f"{path}.affinity.nodeAffinity"
        for i, given in enumerate((affinity.get(REQUIRED) or {}).get("nodeSelectorTerms") or ()):
            found += expressions(given, Path(f"{where}.{REQUIRED}.nodeSelectorTerms[{i}]"))
        for i, given in enumerate(affinity.get(PREFERRED) or ()):
            term, place = given.get("preference") or {}, Path(f"{where}.{PREFERRED}[{i}].preference")
            found += expressions(term, place) + _impossible(term, place)
    for i, given in enumerate(spec.get("topologySpreadConstraints") or ()):
        where, key = f"{path}.topologySpreadConstraints[{i}]", given.get("topologyKey", "")
        if key in DEPRECATED:
            found.append(f"{where}.topologyKey: {key} is {DEPRECATED[key]}")
        if given.get("labelSelector") is None:
            found.append(f"{where}.labelSelector: {NOTHING}")
    return found


def _impossible(term: Object, path: str) -> list[str]:
    """Return the warnings about invalid label values."""
    return [
        f"{path}.matchExpressions[{i}].values[{j}]: {value} is invalid, {said}"
        for i, expression in enumerate(term.get("matchExpressions") or ())
        for j, value in enumerate(expression.get("values") or ())
        for said in names.complaints(names.label_value, value)
    ]


def neighbours(spec: Object, path: str) -> list[str]:
    """Return the warnings about pod affinity and anti-affinity."""
    found: list[str] = []
    for kind in ("podAffinity", "podAntiAffinity"):
        affinity = (spec.get("affinity") or {}).get(kind) or {}
        for i, given in enumerate(affinity.get(REQUIRED) or ()):
            if given.get("labelSelector") is None:
                found.append(f"{path}.affinity.{kind}.{REQUIRED}[{i}].labelSelector: {NOTHING}")
        for i, given in enumerate(affinity.get(PREFERRED) or ()):
            if (given.get("podAffinityTerm") or {}).get("labelSelector") is None:
                found.append(f"{path}.affinity.{kind}.{PREFERRED}[{i}].podAffinityTerm.labelSelector: {NOTHING}")
    return found
