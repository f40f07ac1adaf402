"""The retry policy of an HTTPRoute's rule. Source: the Gateway API's HTTPRouteRetry (experimental channel)"""

from __future__ import annotations

from moorings_core.ports.objects import Object
from moorings_gateway.model import RETRY_CODES, Retry

from .values import milliseconds

ATTEMPTS, MAX_ATTEMPTS = 3, 10


def retry_of(rule: Object) -> Retry:
    """Return the policy of a rule with `retry`. Raises ValueError.

    The data plane times each attempt alone, so a timeout is retried only as often as `backendRequest` fits into `request`.
    """
    retry, timeouts = rule["retry"], rule.get("timeouts") or {}
    if milliseconds(retry.get("backoff", "0s")):
        raise ValueError("retry.backoff is not supported: retries follow at once, so leave it out")
    if unknown := set(retry.get("codes", ())).difference(RETRY_CODES):
        raise ValueError(f"retry.codes: {min(unknown)} can't be retried, only {', '.join(map(str, RETRY_CODES))}")
    attempts = min(retry.get("attempts", ATTEMPTS), MAX_ATTEMPTS)
    whole, each = (milliseconds(timeouts.get(name, "0s")) for name in ("request", "backendRequest"))
    fitting = 0 if not each else min(attempts, whole // each - 1) if whole else attempts
    return {"attempts": fitting if fitting > 0 else attempts, "codes": sorted(retry.get("codes", ())), "onTimeout": fitting > 0}
