"""Suggestions for a mistyped name, for error messages: "did you mean ...?"."""

from collections.abc import Iterable


def nearest(given: str, known: Iterable[str]) -> str:
    """Return the known name that is most like the given one, in whatever letter case; "" if none is."""
    from difflib import get_close_matches  # here: every agent checks names, and few a wrong one

    by_lower = {name.lower(): name for name in known}
    near = get_close_matches(given.lower(), list(by_lower), 1)
    return by_lower[near[0]] if near else ""
