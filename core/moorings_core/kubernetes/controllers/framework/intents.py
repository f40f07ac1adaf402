"""The interface of controllers: work keys, intents, live reads and results between a pure reconcile and the loop that applies them."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Literal, Protocol

from moorings_core.client.informer import IndexFunction
from moorings_core.ports.client import Write
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, Resource

from .cache import View
from .reads import Read

WorkKey = tuple[str, ...]
"""What a controller works on, usually a `ports.objects.Key`; the first part is the namespace, by which turns are taken."""


@dataclass(frozen=True, slots=True)
class PendingEvent:
    """An Event to record. In message {name} is the written object's name and {error} the reason of a failure."""

    about: Object
    type: Literal["Normal", "Warning"]
    reason: str
    message: str


@dataclass(frozen=True, slots=True)
class Intent:
    """A write, the events to record when it succeeds or fails, and the errors that mean it is done already."""

    write: Write
    done: PendingEvent | None = None
    failed: PendingEvent | None = None
    ignored_errors: tuple[type[ApiError], ...] = ()


@dataclass(frozen=True, slots=True)
class Result:
    """What is to be done about a key.

    With live reads, nothing else is done: they are sent, and reconcile is called again with `view.answers`. requeue_after is in
    seconds; None: not before something changes.
    """

    intents: Sequence[Intent] = ()
    events: Sequence[PendingEvent] = ()
    reads: Sequence[Read] = ()
    requeue_after: float | None = None


@dataclass(frozen=True, slots=True)
class Watch:
    """A collection that a controller reads, and the keys of its work that a change (old, new) there touches."""

    resource: Resource
    keys: Callable[[View, Object | None, Object | None], Iterable[WorkKey]]
    indexes: Mapping[str, IndexFunction] = field(default_factory=dict)


class Controller(Protocol):
    """One controller. reconcile is pure: no I/O, no clock but `now`, no state that a restart would miss."""

    @property
    def name(self) -> str:
        """As upstream names it, e.g. "replicaset-controller"; it signs Events."""

    def watches(self) -> Sequence[Watch]:
        """Return what it reads."""

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the writes that bring the state of this key closer to the desired one; none if they are equal."""
