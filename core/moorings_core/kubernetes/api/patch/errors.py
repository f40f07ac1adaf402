"""Errors of patches."""

from typing import Any

from moorings_core.ports.errors import MooringsError


class PatchError(MooringsError):
    """The patch is malformed: 400."""


class PatchDoesNotFit(PatchError):
    """A well-formed JSON patch can't be applied to this document, or one of its tests failed; nothing was changed: 422."""


class PatchTooLarge(PatchError):
    """A patch has more operations than are accepted: 413."""


class KeyMissing(PatchError):
    """An item of a strategic patch lacks the key by which its list is merged: 500, as upstream has it."""

    def __init__(self, key: str, item: Any) -> None:
        super().__init__(f"map: {as_go(item)} does not contain declared merge key: {key}")


def as_go(value: Any) -> str:
    """Return a value as Go prints it."""
    if isinstance(value, dict):
        return f"map[{' '.join(f'{name}:{as_go(child)}' for name, child in sorted(value.items()))}]"
    if isinstance(value, list):
        return f"[{' '.join(map(as_go, value))}]"
    if value is None:
        return "<nil>"
    return str(value).lower() if isinstance(value, bool) else str(value)
