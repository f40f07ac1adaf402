"""Removes secrets from free text: the values that are known to be secret, and whatever has the form of a credential. Pure."""

import base64
import json
import re
from collections import defaultdict
from collections.abc import Iterator
from urllib.parse import quote

REDACTED = "(redacted)"
MIN_LENGTH = 6
"""Shorter values occur in any text, and the gaps would give them away"""
MAX_LENGTH = 4096
PASSWORD = r"password|passwd|passphrase"
CREDENTIAL = rf"{PASSWORD}|secret|token|credentials?|(?:access|api|private|secret|user|preshared)[-_]?key"
"""How the names of secret fields end"""
ASSIGNMENT = r"""[\\"']{0,4} ?[:=] {0,8}"""
VALUE = r"""("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\S+)"""
PATTERNS = (
    re.compile(rf"(?:{PASSWORD}){ASSIGNMENT}(.+)", re.IGNORECASE),  # to the end of the line, because it may contain spaces
    re.compile(rf"""(?:{PASSWORD}) ([\\"'].+)""", re.IGNORECASE),  # as in BIRD's configuration
    re.compile(rf"(?:{CREDENTIAL}){ASSIGNMENT}{VALUE}", re.IGNORECASE),
    re.compile(rf"-(?:{CREDENTIAL}) {VALUE}"),  # a flag
    re.compile(r"(?:Bearer|Basic) (\S{8,})"),
    re.compile(r"""://(\S{1,1024})@(?!sha256:)"""),  # a password may have slashes
    re.compile(r"""Get \\?"https?://[^\s/"]+/([^\s"]+)"""),  # the path of a probe
    re.compile(r"""\?[-\w.]{1,64}=([^\s"']+)"""),  # the query of a URL
    re.compile(r"-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----([\w\s+/=\\]+)"),
    re.compile(r"(?<![-\w])(eyJ[-\w]+\.[-\w]+\.[-\w]*)"),  # a JSON Web Token
    re.compile(r"(?<![\w.])([a-z0-9]{6}\.[a-z0-9]{16})\b"),  # a join token
)
"""The group of each is the secret"""
BASE64 = re.compile(r"[A-Za-z0-9+/]{38,}={0,2}")
Span = tuple[int, int]


class Scrubber:
    """Learns secret values, and removes them from texts."""

    def __init__(self) -> None:
        self._by_prefix: dict[str, set[str]] = defaultdict(set)  # so that the time does not grow with the number of Secrets

    def learn(self, value: str) -> None:
        """Remember a value and each of its lines, in the encodings that logs use."""
        for part in {value, *map(str.strip, value.splitlines())}:
            if MIN_LENGTH <= len(part) <= MAX_LENGTH:
                for form in _encodings(part):
                    self._by_prefix[form[:MIN_LENGTH]].add(form)

    def scrub(self, text: str) -> str:
        """Return a text without secrets. All are located first, because removing one could hide the next from its pattern."""
        pieces = []
        position = 0
        for start, end in sorted([*self._known_values(text), *_credentials(text)]):
            if start >= position:
                pieces += [text[position:start], REDACTED]
            position = max(position, end)
        return "".join(pieces) + text[position:]

    def _known_values(self, text: str) -> Iterator[Span]:
        for start in range(len(text)):
            for value in self._by_prefix.get(text[start : start + MIN_LENGTH], ()):
                if text.startswith(value, start):
                    yield start, start + len(value)


def _encodings(value: str) -> set[str]:
    data = value.encode(errors="replace")
    return {value, repr(value)[1:-1], json.dumps(value)[1:-1], quote(data, safe=""), base64.b64encode(data).decode()}


def _credentials(text: str) -> Iterator[Span]:
    for pattern in PATTERNS:
        yield from (match.span(1) for match in pattern.finditer(text))
    yield from (match.span() for match in BASE64.finditer(text) if _looks_random(match[0]))


def _looks_random(text: str) -> bool:
    """A key in base64 has many capitals, unlike paths, digests and container IDs."""
    return sum(map(str.isupper, text)) > len(text) / 8
