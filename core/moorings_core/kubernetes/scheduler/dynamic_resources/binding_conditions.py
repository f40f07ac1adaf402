"""Binding conditions: some devices must be made ready by their driver after they are allocated, and before the pod is bound. Pure.

Source: isClaimReadyForBinding and isClaimTimeout of kube-scheduler's plugin.
"""

import datetime
import json
import math

from moorings_core.kubernetes.scheduler.framework import Rejected
from moorings_core.ports.objects import Object, name_of

from .claim_tracker import allocation_of, identity, results_of


def time_to_wait(claim: Object, timeout: float, now: float) -> float:
    """Return 0 if an allocated claim is ready, else the seconds until its timeout. Raises Rejected if it has failed or timed out.

    now: seconds since the epoch.
    """
    pending = [each for each in results_of(allocation_of(claim)) if each.get("bindingConditions") and not _is_ready(claim, each)]
    if not pending:
        return 0
    since = claim["status"]["allocation"].get("allocationTimestamp")
    left = datetime.datetime.fromisoformat(since).timestamp() + timeout - now if since else math.inf
    if left <= 0:
        raise Rejected(f"device binding timeout: claim={name_of(claim)}")
    return left


def has_failed(claim: Object, timeout: float, now: float) -> bool:
    """Whether the devices of an allocated claim will never be ready."""
    try:
        time_to_wait(claim, timeout, now)
    except Rejected:
        return True
    return False


def _is_ready(claim: Object, result: Object) -> bool:
    reported = (each for each in claim["status"].get("devices") or () if identity(each) == identity(result))
    true = {
        condition["type"]: condition for each in reported for condition in each.get("conditions") or () if condition["status"] == "True"
    }
    for failure in filter(None, map(true.get, result.get("bindingFailureConditions") or ())):
        why = f"reason={failure.get('reason', '')}, message={json.dumps(failure.get('message', ''))}"
        raise Rejected(f"device binding failed: claim={name_of(claim)}, {why}")
    return all(name in true for name in result["bindingConditions"])
