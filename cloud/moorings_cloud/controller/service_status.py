"""What the status of a Service says of its load balancer: the addresses, and a condition with the reason where there are none. Pure."""

from collections.abc import Sequence
from typing import NamedTuple

from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.stacks import StackError
from moorings_core.client.cloud_view import ingress_of
from moorings_core.ports import timestamps
from moorings_core.ports.cloud import PENDING_REASON
from moorings_core.ports.conditions import dated
from moorings_core.ports.objects import Object, condition_of

from .services import with_mode


class Readiness(NamedTuple):
    """Whether a load balancer serves, and why it does not. reason: in CamelCase, as conditions have it."""

    ready: bool
    reason: str
    message: str = ""


READY = Readiness(True, "Ensured")
PENDING = Readiness(False, PENDING_REASON, "the load balancer is not ready yet")


def failure(error: CloudError) -> Readiness:
    """Return what the condition says after an error: its type is the reason."""
    errors = error.errors if isinstance(error, StackError) else [error]
    return Readiness(False, type(errors[0]).__name__, str(error)[:1024])


def status_patch(service: Object, condition: str, ingress: Sequence[Object] | None, readiness: Readiness | None) -> Object | None:
    """Return the strategic patch that makes a Service's status say this, None where it does already.

    condition: its type. ingress None: the addresses stay. readiness None: there is to be no condition.
    """
    status: Object = {}
    if ingress is not None and with_mode(list(ingress)) != with_mode(ingress_of(service)):
        status["loadBalancer"] = {"ingress": list(ingress) or None}
    known = condition_of(service, condition)
    if readiness is None:
        status |= {} if known is None else {"conditions": [{"type": condition, "$patch": "delete"}]}
    else:
        wanted = {"status": str(readiness.ready), "reason": readiness.reason, "message": readiness.message}
        if known is None or any(known.get(field) != value for field, value in wanted.items()):
            status["conditions"] = [dated({"type": condition, **wanted}, known, timestamps.now())]
    return {"status": status} if status else None
