"""Host names and paths as they are matched. Pure; haproxy/lua/matching.lua does the same to requests.

Source: the Gateway API's types Hostname and HTTPPathMatch; networking.k8s.io/v1 IngressRule; nginx's documentation of `location`.
"""

from collections.abc import Container, Iterator
from urllib.parse import quote, unquote_to_bytes

PLAIN = "/!$&'()*+,=:@"
"""What stands for itself in a key beside letters, digits and "-._~\""""
REGEX = "~"
"""The key of all rules of a host whose paths are regular expressions"""


def host_patterns(host: str, *, one_label: bool = False) -> Iterator[str]:
    """Yield the host names that match a host, or a wildcard, the most specific first and "" last."""
    if host:
        yield host
    labels = host.split(".")
    for start in range(2 if labels[0] == "*" else 1, min(len(labels), 2) if one_label else len(labels)):
        yield "*." + ".".join(labels[start:])
    yield ""


def most_specific(host: str, hostnames: Container[str]) -> str | None:
    """Return the one of some host names that matches a host best."""
    return next((pattern for pattern in host_patterns(host) if pattern in hostnames), None)


def intersection(one: str, other: str) -> str | None:
    """Return the more specific of two host names, None where no host matches both."""
    if one in host_patterns(other):
        return other
    return one if other in host_patterns(one) else None


def normalized(path: str) -> bytes:
    """Return a path decoded, without dot segments and double slashes: no spelling of a path gets around its rule."""
    segments: list[bytes] = []
    given = unquote_to_bytes(path).split(b"/")
    for segment in given:
        if segment == b"..":
            del segments[-1:]
        elif segment not in (b"", b"."):
            segments.append(segment)
    return b"/" + b"/".join(segments) + (b"/" if segments and given[-1] in (b"", b".", b"..") else b"")


def path_key(kind: str, path: str) -> str:
    """Return the key of a rule's path. A request matches the keys with which its own Exact key begins, the longest best."""
    if kind == "Regex":
        return REGEX
    encoded = quote(normalized(path), PLAIN)
    return f"{encoded}/?" if kind == "Exact" else f"{encoded.rstrip('/')}/"


def regex_length(pattern: str) -> int:
    """Return the length by which a rule's regular expression ranks among prefixes: as it was written, without the anchors."""
    return len(pattern.removeprefix("(?i)").removesuffix("$")) - len("^(?:)")
