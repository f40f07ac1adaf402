"""The regular expressions of Ingresses that only test a prefix, such as /api(/|$)(.*), as keys for a search by longest prefix. Pure.

What is searched is a request's path in lower case, with "?" appended. The order of rules is that of lua/matching.lua.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from .native_entries import LUA, Entry, Rest

SEGMENT = "(/|$)(.*)"
OPTIONAL_SLASH = "/?(.*)"
ANY = "(.*)"
TAILS = "|".join(map(re.escape, (SEGMENT, OPTIONAL_SLASH, ANY, ".*", "")))
EXPRESSION = re.compile(rf"\(\?i\)\^\(\?:(/[A-Za-z0-9/_~-]*?)({TAILS})\)")
MAX_RULES = 100
"""Expressions, and other paths, of a host: each change recomputes all its keys"""


class Candidate(NamedTuple):
    """The entry for the requests that begin with a key."""

    key: str
    entry: Entry


def candidates(pattern: str, entry_for: Callable[[Rest | None], Entry]) -> list[Candidate]:
    """Return what an expression matches. One that is not understood leaves to Lua all that no earlier rule takes."""
    match = EXPRESSION.fullmatch(pattern)
    if match is None:
        return [Candidate("/", Entry())]
    prefix, tail = match[1].lower(), match[2]
    below = f"{prefix}/"
    if tail == SEGMENT:
        return [Candidate(below, entry_for(Rest(below, 2))), Candidate(f"{prefix}?", entry_for(Rest(prefix, 2)))]
    if tail == OPTIONAL_SLASH:
        return [Candidate(below, entry_for(Rest(below, 1))), Candidate(prefix, entry_for(Rest(prefix, 1)))]
    entry = entry_for(Rest(prefix, 1) if tail == ANY else None)
    if entry.value.endswith(f"|/|{prefix}|="):  # the new path would begin with two slashes, which the native rule can't produce
        return [Candidate(below, Entry()), Candidate(prefix, entry)]
    return [Candidate(prefix, entry)]


def values_by_key(expressions: Sequence[Candidate], other_paths: Iterable[str], root: str) -> dict[str, str]:
    """Return the keys of a host, the longest first, so that no request takes a wrong rule while they are added.

    other_paths: the keys of its exact paths and prefixes, which are case-sensitive and so left to Lua. root: the value for the prefix /.
    """
    ranked = [(key, LUA) for path in other_paths for key in _keys(path.lower())]
    ranked += [(candidate.key, candidate.entry.value) for candidate in expressions]
    ranked.append(("/", root))
    keys = sorted({key for key, _ in ranked}, key=lambda key: (-len(key), key))
    return {key: next(value for prefix, value in ranked if key.startswith(prefix)) for key in keys}


def _keys(path: str) -> Iterator[str]:
    if path.endswith("/?"):
        yield f"{path.removesuffix('/?')}?"
    else:
        yield from (path, f"{path.removesuffix('/')}?")
