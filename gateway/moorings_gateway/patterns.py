"""Regular expressions of rules. The data plane runs PCRE2; here they are read by RE2, or by Python where RE2 lacks a construct.

Source: pcre2pattern(3).
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Callable
from contextlib import suppress

import re2

from .matching import regex_length

TOKEN = re.compile(r"\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*+\]?|\(\?[A-Za-z-]*[:)]|\(\?<(?![=!])|.", re.DOTALL)
"""Quoted text, an escape, a character class, flags, the start of a named group, or one character"""
NOT_PCRE = re.compile(r"\\[uUN]|\[([:.=]).*\1\]|\(\?[A-Za-z-]*[auL][A-Za-z-]*[:)]")
FLAGS = re.compile(r"\(\?[ims-]+\)")
WRAPPED = re.compile(r"(?:\(\?i\))?\^\(\?:(.*)\)\$?", re.DOTALL)
LITERAL = re.compile(r"[A-Za-z0-9/_~,;=:@!&'%-]|\\[./-]")


def searcher(pattern: str) -> Callable[[str], object]:
    """Return a function that searches a text for the pattern; a dot also matches a line feed. Raises ValueError."""
    tokens = TOKEN.findall(pattern)
    if refused := next(filter(NOT_PCRE.fullmatch, tokens), None):
        raise ValueError(f"PCRE does not accept {refused}")
    options = re2.Options()
    options.log_errors = False
    options.dot_nl = True
    with suppress(re2.error):
        search: Callable[[str], object] = re2.compile(pattern, options).search
        return search
    translation = "".join("(?P<" if token == "(?<" else token for token in tokens if not FLAGS.fullmatch(token))
    try:
        with warnings.catch_warnings(action="ignore"):
            return re.compile(translation, re.DOTALL | (re.IGNORECASE if "(?i)" in tokens else 0)).search
    except (re.error, RecursionError, OverflowError) as error:
        raise ValueError(str(error)) from error


def literal_prefix(pattern: str) -> str:
    """Return the text that every matching path begins with, in lower case. The pattern may be invalid."""
    wrapped = WRAPPED.fullmatch(pattern)
    tokens = [token for token in TOKEN.findall(wrapped[1] if wrapped else pattern) if token != "^" and not FLAGS.fullmatch(token)]
    if _has_alternatives(tokens):
        return "/"
    prefix = ""
    for token, following in zip(tokens, [*tokens[1:], ""], strict=False):
        if not LITERAL.fullmatch(token) or following in ("?", "*", "{"):
            break
        prefix += token[-1]
    return prefix.lower() if prefix.startswith("/") else "/"


def _has_alternatives(tokens: list[str]) -> bool:
    """Whether there is a | outside all groups. Where the groups are unbalanced, any | may be meant that way."""
    depth = 0
    for token in tokens:
        depth += token.startswith("(") - (token.endswith(")") and not token.startswith(("\\", "[")))
        if token == "|" and depth <= 0:
            return True
    return depth != 0 and "|" in tokens


def covering(text: str) -> str:
    """Return a valid pattern for all paths that an unusable one may mean. A comment pads it to the same rank among rules."""
    pattern = f"(?i)^(?:{re.escape(literal_prefix(text))})"
    return f"{pattern}(?#{'-' * max(0, len(text) - regex_length(pattern) - len('(?#)'))})"
