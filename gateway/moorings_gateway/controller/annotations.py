"""The annotations of an Ingress or route by their names without prefix: which were read, and which were invalid."""

from collections.abc import Callable, Iterator, Sequence
from typing import TypeVar

from moorings_core.ports.objects import Object, annotations_of
from moorings_gateway.resources import PREFIX

from .conditions import Problem

T = TypeVar("T")
NGINX = "nginx.ingress.kubernetes.io/"
OF_INGRESS = ("ingress.kubernetes.io/", NGINX, PREFIX)
"""Of one name with several prefixes the last counts"""
MAX_LENGTH = 64 * 1024
HINTS = {
    "ssl-passthrough": "use a TLSRoute",
    "auth-tls-secret": "use a Gateway with spec.tls.frontend",
    "service-upstream": "requests go to the endpoints",
    "proxy-connect-timeout": "it is 5 s, then another endpoint is tried",
    "proxy-buffer-size": "headers may have 31 KiB",
    "proxy-buffering": "responses are streamed",
    "proxy-request-buffering": "requests are streamed",
    "configuration-snippet": "this is not nginx",
    "server-snippet": "this is not nginx",
}


class Annotations:
    """What is never read is not supported, so none can be ignored in silence."""

    def __init__(self, obj: Object, prefixes: Sequence[str]) -> None:
        given = annotations_of(obj)
        self._full = {name.removeprefix(prefix): name for prefix in prefixes for name in given if name.startswith(prefix)}
        self._values: dict[str, str] = {name: given[full].strip() for name, full in self._full.items()}
        self._read: set[str] = set()
        self._invalid: dict[str, str] = {}
        self.unenforced: set[str] = set()
        """Full names of restrictions for which the object is closed"""

    def __contains__(self, name: str) -> bool:
        return name in self._values

    def peek(self, name: str) -> str:
        """Return a value, "" for none, without counting it as supported."""
        return self._values.get(name, "")

    def get(self, name: str, parse: Callable[[str], T]) -> T | None:
        """Return a value; None where there is none, or it is invalid."""
        self._read.add(name)
        if name not in self._values:
            return None
        try:
            if len(self._values[name]) > MAX_LENGTH:
                raise ValueError(f"it may have {MAX_LENGTH} characters")
            return parse(self._values[name])
        except (ValueError, Problem) as error:
            self._invalid[name] = str(error)
            return None

    def accept(self, name: str, holds: Callable[[str], object]) -> None:
        """Count an annotation as supported if its value asks for what is so anyway."""
        try:
            if name in self._values and holds(self._values[name].lower()):
                self._read.add(name)
        except ValueError:
            pass

    def was_read(self, name: str) -> bool:
        """Whether an annotation is present and has been read."""
        return name in self._values and name in self._read

    def any_invalid(self, *names: str) -> bool:
        """Whether one of some annotations was read and is invalid."""
        return any(name in self._invalid for name in names)

    def warnings(self) -> Iterator[tuple[str, str]]:
        """Yield reason and message of the Events that tell of annotations without effect; one each, as Events are rate-limited."""
        if self._invalid:
            yield "InvalidAnnotation", "; ".join(f"{self._full[name]}: {why}" for name, why in sorted(self._invalid.items()))
        if self.unenforced:
            restrictions = ", ".join(sorted(self.unenforced))
            yield "UnenforcedRestriction", f"requests are refused, because these can't be enforced; replace or remove them: {restrictions}"
        if unread := sorted(self._values.keys() - self._read):
            names = (self._full[name] + (f" ({HINTS[name]})" if name in HINTS else "") for name in unread)
            yield "UnsupportedAnnotation", f"not supported, or without effect here: {', '.join(names)}"
