"""API errors (Status reasons and messages) as upstream words them. Source: apimachinery api/errors."""

from moorings_core.ports.errors import (
    AlreadyExists,
    ApiError,
    BadRequest,
    Conflict,
    Expired,
    Forbidden,
    MethodNotAllowed,
    NotFound,
    RequestEntityTooLarge,
    ServerTimeout,
    ServiceUnavailable,
)
from moorings_core.ports.objects import Object, Resource
from moorings_core.ports.store import OutcomeUnknown, StoreUnavailable, ValueTooLarge


def _details(resource: Resource, name: str, uid: str = "") -> Object:
    details = {"name": name, "group": resource.group, "kind": resource.plural, "uid": uid}
    return {k: v for k, v in details.items() if v}


def _qualified(resource: Resource) -> str:
    return f"{resource.plural}.{resource.group}" if resource.group else resource.plural


def not_found(resource: Resource, name: str) -> NotFound:
    """The object does not exist."""
    return NotFound(f'{_qualified(resource)} "{name}" not found', details=_details(resource, name))


def already_exists(resource: Resource, name: str, *, going: bool = False) -> AlreadyExists:
    """The name is taken; going: by an object that is being deleted."""
    text = f'{_qualified(resource)} "{name}" already exists'
    return AlreadyExists(f"object is being deleted: {text}" if going else text, details=_details(resource, name))


def conflict(resource: Resource, name: str, why: str = "") -> Conflict:
    """The stored object is newer than the caller's."""
    reason = why or "the object has been modified; please apply your changes to the latest version and try again"
    return Conflict(f'Operation cannot be fulfilled on {_qualified(resource)} "{name}": {reason}', details=_details(resource, name))


def precondition(resource: Resource, name: str, why: str) -> Conflict:
    """The object that a deletion meant is another one; upstream names the kind here, not the resource."""
    kind = f"{resource.kind}.{resource.group}" if resource.group else resource.kind
    details = _details(resource, name) | {"kind": resource.kind}
    return Conflict(f'Operation cannot be fulfilled on {kind} "{name}": {why}', details=details)


def forbidden(resource: Resource, name: str, why: str) -> Forbidden:
    """Admission refuses the object."""
    return Forbidden(f'{_qualified(resource)} "{name}" is forbidden: {why}', details=_details(resource, name))


def method_not_allowed() -> MethodNotAllowed:
    """The resource has no such verb."""
    return MethodNotAllowed("the server does not allow this method on the requested resource", details={})


def no_resource() -> NotFound:
    """The resource does not exist in an existing group."""
    return NotFound("the server could not find the requested resource", details={})


def expired(asked: int, oldest: int) -> Expired:
    """A watch or list goes back further than the history."""
    return Expired(f"too old resource version: {asked} ({oldest})")


def page_expired(token: str) -> Expired:
    """A continue token is expired; the new token continues at the same place with the newest state."""
    error = Expired(
        "The provided continue parameter is too old to display a consistent list result. You can start a new list without the "
        "continue parameter, or use the continue token in this response to retrieve the remainder of the results."
    )
    error.metadata = {"continue": token}
    return error


def too_new(asked: int, newest: int) -> ServerTimeout:
    """The caller knows a revision that this server has not reached."""
    cause = {"reason": "ResourceVersionTooLarge", "message": "Too large resource version"}
    details: Object = {"causes": [cause], "retryAfterSeconds": 1}
    return ServerTimeout(f"Too large resource version: {asked}, current: {newest}", details=details)


def not_stored(error: StoreUnavailable) -> ApiError:
    """The store refused a write. Clients retry if that is safe.

    Source: k8s.io/client-go rest/with_retry.go: a 5xx with Retry-After is retried, whatever the verb.
    """
    if isinstance(error, OutcomeUnknown):
        return ApiError(f"the write may not be stored: {error}")
    if isinstance(error, ValueTooLarge):
        return RequestEntityTooLarge(f"the write was not stored: {error}")
    return ServiceUnavailable(f"the write was not stored: {error}", details={"retryAfterSeconds": 1})


def bad_version(text: str) -> BadRequest:
    """A resourceVersion is not a number."""
    why = f'strconv.ParseUint: parsing "{text}": invalid syntax'
    return BadRequest(f'invalid resource version: resourceVersion: Invalid value: "{text}": {why}')
