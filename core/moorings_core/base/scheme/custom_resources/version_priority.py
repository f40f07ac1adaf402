"""Version priority: the order of an API's versions. Source: apimachinery pkg/version/helpers.go."""

import re
from collections.abc import Sequence


def version_order(name: str) -> tuple[int, int, int, int, str]:
    """Return the key that sorts versions as upstream does: v2, v1, v1beta2, v1beta1, v1alpha1, then anything else by name."""
    match = re.fullmatch(r"v(\d+)(?:(alpha|beta)(\d+))?", name)
    if match is None:
        return (1, 0, 0, 0, name)
    stage = {"": 0, "beta": 1, "alpha": 2}[match[2] or ""]
    return (0, stage, -int(match[1]), -int(match[3] or 0), name)


def sorted_versions(names: Sequence[str]) -> tuple[str, ...]:
    """Return the versions of a group, the preferred one first."""
    return tuple(sorted(names, key=version_order))
