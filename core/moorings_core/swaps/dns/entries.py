"""The names that a DNS configuration has entries for. Pure."""

from collections.abc import Collection

from moorings_core.base.values.dns_patterns import WILDCARD, is_within
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.swaps.choice import Choice

ENTRIES = ("hosts", "stubDomains", "rewrites")


def entry_names(choice: Choice) -> set[str]:
    """Return the names, patterns and domains of a choice's entries. An external DNS has none of ours."""
    if choice.backend in EXTERNAL_NAMES:
        return set()
    return {name for setting in ENTRIES for name in choice.settings.get(setting) or ()}


def rewritten_names(choice: Choice) -> set[str]:
    """Return the names that a choice rewrites, without the patterns."""
    return {name.lower().removesuffix(".") for name in choice.settings.get("rewrites") or () if not name.startswith(WILDCARD)}


def is_covered(name: str, entries: Collection[str]) -> bool:
    """Whether one of some entries may answer a name."""
    return any(is_within(name, entry.lower().removeprefix(WILDCARD).removesuffix(".")) for entry in entries)
