"""Request context: the user, the options, the warnings and the audit annotations of a request."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from moorings_core.ports.objects import Object, Resource

MASTERS = "system:masters"


@dataclass(frozen=True, slots=True)
class User:
    """An authenticated caller."""

    name: str
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


SYSTEM = User("system:apiserver", (MASTERS,))
ANONYMOUS = User("system:anonymous", ("system:unauthenticated",))


@dataclass(frozen=True, slots=True)
class WriteOptions:
    """field_validation is Ignore, Warn or Strict; propagation and preconditions are of deletions."""

    dry_run: bool = False
    field_validation: str = "Warn"
    field_manager: str = ""
    force: bool = False
    grace: int | None = None
    propagation: str = ""
    uid: str = ""
    version: str = ""


NO_OPTIONS = WriteOptions()
Guard = Callable[[str, Resource, str, "Object | None", "Object | None"], None]
"""Refuses a write of this user by its content: (CREATE, UPDATE or DELETE, resource, subresource, new, old object)"""


@dataclass(slots=True)
class Context:
    """One request: its user, its options, the warnings of its response, and its audit annotations.

    guard: checks the content of writes; None: there is nothing to check.
    """

    user: User = SYSTEM
    options: WriteOptions = NO_OPTIONS
    warnings: list[str] = field(default_factory=list)
    guard: Guard | None = None
    created_name: str = ""
    """The name of the object that the request has created"""
    annotations: dict[str, str] = field(default_factory=dict)
    duplicates: list[str] = field(default_factory=list)
    """Duplicate fields of the body, if they are refused: they are reported together with the unknown ones"""
    shortened: bool = False
    """Whether something in the body is nested too deeply: it is left out, and refused where the object would have kept it"""
    size: int = 0
    """Bytes of what a client sent, which decide whether the work is done on the event loop or in a worker thread"""
    reads_warnings: bool = True
    """Whether the client reads warnings: components in this process don't"""
    validates: bool = True
    """Whether a new object is validated: not the server's own CustomResourceDefinitions, which are constants"""
    uid: str = ""
    """Of the object that is created, if the server itself chooses it; never from a request"""
    token: str = field(default="", repr=False)
    """The bearer token that has authenticated the request"""

    def annotate(self, key: str, value: str) -> None:
        """Add an audit annotation; the first value of a key stays."""
        self.annotations.setdefault(key, value)


def user_info(user: User) -> Object:
    """Return a user as the UserInfo of reviews and admission requests."""
    info: Object = {"username": user.name, "groups": list(user.groups)}
    if user.uid:
        info["uid"] = user.uid
    return info | ({"extra": {k: list(v) for k, v in user.extra.items()}} if user.extra else {})
