"""Warnings about deprecated node labels in selectors. Source: upstream's pkg/api/node/util.go."""

from collections.abc import Mapping

from moorings_core.base.scheme.field_errors import Path
from moorings_core.ports.objects import Object

_RENAMED = (
    ("beta.kubernetes.io/arch", "v1.14", "kubernetes.io/arch"),
    ("beta.kubernetes.io/os", "v1.14", "kubernetes.io/os"),
    ("failure-domain.beta.kubernetes.io/region", "v1.17", "topology.kubernetes.io/region"),
    ("failure-domain.beta.kubernetes.io/zone", "v1.17", "topology.kubernetes.io/zone"),
    ("beta.kubernetes.io/instance-type", "v1.17", "node.kubernetes.io/instance-type"),
)
DEPRECATED: Mapping[str, str] = {
    **{old: f'deprecated since {since}; use "{new}" instead' for old, since, new in _RENAMED},
    "app.kubernetes.io/created-by": "deprecated since v1.9",
    "scheduler.alpha.kubernetes.io/preferAvoidPods": "deprecated since v1.22; use Taints and Tolerations instead",
    "node-role.kubernetes.io/master": 'use "node-role.kubernetes.io/control-plane" instead',
}


def expressions(given: Object, path: Path) -> list[str]:
    """Return the warnings about the matchExpressions of a selector or of one of its terms."""
    said = []
    for i, expression in enumerate(given.get("matchExpressions") or ()):
        if words := DEPRECATED.get(key := expression.get("key", "")):
            said.append(f"{(path / 'matchExpressions').at(i) / 'key'}: {key} is {words}")
    return said


def selector(given: Object | None, path: Path) -> list[str]:
    """Return the warnings about a label selector of nodes."""
    if not given:
        return []
    found = [(key, DEPRECATED[key]) for key in given.get("matchLabels") or () if key in DEPRECATED]
    return expressions(given, path) + [f"{path / 'matchLabels' / key}: {words}" for key, words in found]
