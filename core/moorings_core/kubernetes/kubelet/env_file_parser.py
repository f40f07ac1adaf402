"""Environment files of fileKeyRef: the parser of NAME='value' lines, where a value may span lines. Pure.

Source: KEP-3721; the kubelet's pkg/kubelet/util/env.
"""

import re

NOTHING = r"[ \t]*(?:#[^\n]*)?"
NAME = r"[ \t]*(?P<name>[^=\s#](?:[^=\n]*[^=\s])?)="
QUOTED = rf"'(?P<value>[^']*)'{NOTHING}"
EMPTY = r"[ \t][^\n]*"
ENTRY = re.compile(rf"(?:{NAME}(?:{QUOTED}|{EMPTY})|{NOTHING})(?:\n|\Z)")


def value_of(text: str, key: str) -> str:
    """Return what a file gives a variable, "" where it gives it nothing. Raises ValueError where a line before it makes no sense."""
    place = 0
    while place < len(text):
        found = ENTRY.match(text, place)
        if found is None:
            raise ValueError(f"line {text.count(chr(10), 0, place) + 1} is not NAME='value'")
        if found["name"] == key:
            return found["value"] or ""
        place = found.end()
    return ""
