"""Strategy: how objects of one kind are defaulted, validated, stored, deleted and shown.

Each kind has one, in its own module below this package; `registry` lists them. What a kind leaves out is as for most kinds.
Functions change the object they are given, which the caller owns. Source: apiserver pkg/registry/rest (RESTCreateStrategy,
RESTUpdateStrategy, RESTDeleteStrategy), and strategy.go of each kind in upstream's pkg/registry.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from moorings_core.base.scheme.field_errors import FieldError
from moorings_core.base.scheme.printer_column import NAME, Column
from moorings_core.base.values import names
from moorings_core.ports.objects import Object

Change = Callable[[Object], None]
Update = Callable[[Object, Object], None]
Warnings = Callable[[Object, Object | None], list[str]]

ALL_METADATA = ("labels", "annotations", "finalizers", "ownerReferences")
CREATED_AT = Column("Created At", lambda o, _: o["metadata"].get("creationTimestamp") or "<unknown>", type="date")


def _no_status(obj: Object) -> Object:
    return {}


def _at_once(obj: Object, asked: int | None) -> int:
    return 0


def _no_errors(new: Object, old: Object) -> list[FieldError]:
    return []


@dataclass(frozen=True, kw_only=True, slots=True)
class Strategy:
    """The rules of a kind. Functions get the new object, then the one that it replaces."""

    set_defaults: Change | None = None
    version_defaults: Mapping[str, Change] = field(default_factory=dict)
    """Defaults of served versions that are not the stored one, in place of set_defaults"""

    prepare: Callable[[Object, Object | None], None] | None = None
    """What creations and updates have in common; old is None for a new object"""
    prepare_for_create: Change | None = None
    prepare_for_update: Callable[[Object, Object, str], None] | None = None
    """The last argument is the subresource, "" for the object itself"""
    prepare_for_status_update: Update | None = None
    replace_update: Callable[[Object, Object, str, Object | None], None] | None = None
    """Takes the place of the other steps of an update, where each subresource changes another part; gets the status as it was sent, too"""
    initial_status: Callable[[Object], Object] = _no_status
    canonicalize: Change | None = None

    validate_name: Callable[[str], str] = names.subdomain
    """Returns what is wrong with a name, "" for nothing"""
    validate: Callable[[Object], list[FieldError]] | None = None
    validate_update: Callable[[Object, Object], list[FieldError]] = _no_errors
    update_validation: Literal["after", "first", "alone"] = "after"
    """Where errors of validate_update stand: after those of validate, before them, or alone as they say all that those do"""
    create_only_errors: str = ""
    """The beginning of errors of validate that updates do not have"""
    validate_status_update: Callable[[Object, Object], list[FieldError]] = _no_errors
    validate_subresource_update: Callable[[Object, Object, str], list[FieldError]] | None = None

    warnings: Warnings | None = None
    warnings_as_sent: Callable[[Object], list[str]] | None = None
    """About a new object before the server changes what they are about"""
    warnings_on_status_update: Callable[[Object], list[str]] | None = None
    warnings_on_delete: Sequence[str] = ()
    """For deletions without a propagation policy"""

    grace_period: Callable[[Object, int | None], int] = _at_once
    """Seconds that a deletion gives the object, of those that the client asks for"""
    holds_deletion: Callable[[Object], bool] | None = None
    """Whether more than finalizers keeps an object that is being deleted"""
    begin_deletion: Callable[[Object, list[str], str], Object] | None = None
    """Marks an object as being deleted in a way of its own: gets its finalizers and the time"""
    mark_terminating: Callable[[Object], Object] | None = None
    """Adds to the marks that every object that is being deleted has"""
    deletion_response: Callable[[Object], Object] | None = None
    default_propagation: Literal["Background", "Orphan"] = "Background"
    returns_deleted: bool = False
    """Whether the response to a deletion is the object; else it is a Status"""

    as_decoded: Callable[[Object], Object] | None = None
    """Returns an object with the values that upstream's decoder defaults: managedFields say that the client has set them"""
    tracks_only_metadata: bool = False
    """Whether managedFields have no fields but those of the metadata"""

    has_generation: bool = False
    updates_make_generations: bool = True
    makes_generation: Callable[[Object, Object], bool] | None = None
    """Whether an update makes a new generation although the content is the same"""
    allows_unconditional_update: bool = True
    """Whether an update without a resourceVersion replaces whatever is stored"""
    allows_create_on_update: bool = False
    kept_on_status_update: Sequence[str] = ()
    """The metadata that an update of the status leaves unchanged"""

    disabled_fields: Sequence[Sequence[str]] = ()
    """Fields of each disabled feature gate: dropped, unless the stored object has any of them"""
    dropped_fields: Sequence[str] = ()
    """Fields of features that are off by default: dropped from every object"""

    columns: Sequence[Column] = (NAME, CREATED_AT)
    """What `kubectl get` shows"""
