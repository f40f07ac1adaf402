"""Tolerations of a pod, indexed by the taints they match: a pod may have 70,000, and a node as many taints. Pure.

Source: core/v1 Toleration: an absent effect covers all effects, an absent key with Exists all taints.
"""

from collections.abc import Iterable, Mapping

from moorings_core.ports.objects import Object

Covered = tuple[str, str, str | None]
"""(effect, key, value); "" stands for every effect and every key, None for every value"""
EVERYTHING: Covered = ("", "", None)


class Tolerations:
    """The tolerations of a pod, and for how long each holds."""

    __slots__ = ("_seconds",)

    def __init__(self, tolerations: Iterable[Object]) -> None:
        self._seconds: dict[Covered, float | None] = {}
        for toleration in tolerations:
            key, exists = toleration.get("key") or "", toleration.get("operator") == "Exists"
            if key or exists:
                covered = (toleration.get("effect") or "", key, None if exists else toleration.get("value") or "")
                seconds, known = toleration.get("tolerationSeconds"), self._seconds.get(covered)
                self._seconds[covered] = seconds if known is None or (seconds is not None and seconds < known) else known

    def cover(self, taint: Mapping[str, str]) -> bool:
        """Whether any covers the taint."""
        known = self._seconds
        return bool(known) and (EVERYTHING in known or any(covered in known for covered in _covering(taint)))

    def seconds(self, taint: Mapping[str, str]) -> float | None:
        """Return how long a covered taint is tolerated, by the shortest of those that cover it; None: without an end."""
        found = (self._seconds.get(covered) for covered in _covering(taint))
        return min((max(seconds, 0) for seconds in found if seconds is not None), default=None)


def _covering(taint: Mapping[str, str]) -> tuple[Covered, ...]:
    effect, key, value = taint["effect"], taint["key"], taint.get("value") or ""
    return ("", key, None), (effect, key, None), ("", key, value), (effect, key, value), (effect, "", None), EVERYTHING
