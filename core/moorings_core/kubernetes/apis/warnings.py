"""Warnings for clients that write valid but questionable objects, with upstream's messages. Nothing is refused or changed here. Pure.

Source: the WarningsOnCreate and WarningsOnUpdate of upstream's strategies.
"""

from collections.abc import Mapping

from moorings_core.ports.objects import Object, Resource

from .registry import strategy_of

DEPRECATED: Mapping[tuple[str, str, str], str] = {
    ("", "v1", "componentstatuses"): "v1 ComponentStatus is deprecated in v1.19+",
    ("", "v1", "endpoints"): "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
}
"""Deprecation warnings of all requests to a resource, by group, version and plural"""


def of_write(resource: Resource, new: Object, old: Object | None) -> list[str]:
    """Return the warnings for the write of an object. old: the one that it replaces, None where it is new."""
    warnings = strategy_of(resource).warnings
    return warnings(new, old) if warnings is not None else []


def of_given(resource: Resource, obj: Object) -> list[str]:
    """Return the warnings about a new object as it was sent: the server is about to change what that is about."""
    warnings = strategy_of(resource).warnings_as_sent
    return warnings(obj) if warnings is not None else []


def of_status(resource: Resource, new: Object) -> list[str]:
    """Return the warnings for the write of an object's status."""
    warnings = strategy_of(resource).warnings_on_status_update
    return warnings(new) if warnings is not None else []


def of_deletion(resource: Resource) -> list[str]:
    """Return the warnings for a deletion without a propagation policy."""
    return list(strategy_of(resource).warnings_on_delete)
