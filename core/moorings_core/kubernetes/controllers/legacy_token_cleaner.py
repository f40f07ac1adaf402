"""Legacy ServiceAccount tokens: auto-generated Secrets that were not used for a year are marked invalid, later deleted.

Old API servers created such a Secret for every account and listed it there; manually created ones are not touched. The API server records
the day of last use in a label of the Secret, and since when it does so in a ConfigMap. Source: upstream's
pkg/controller/serviceaccount/legacy_serviceaccount_token_cleaner.go.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from moorings_core.base.component_helpers.pod_references import secrets
from moorings_core.client.resources import CONFIG_MAPS, PODS, SECRETS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.controllers.controller_ref import no_keys
from moorings_core.ports import timestamps
from moorings_core.ports.client import Delete, Patch
from moorings_core.ports.errors import Conflict, NotFound
from moorings_core.ports.objects import Object, annotations_of, is_deleting, labels_of, name_of, namespace_of, uid_of

from .framework import Intent, Result, View, Watch, WorkKey
from .token_secrets import NAME, TYPE, UID

SWEEP: WorkKey = ("", "sweep")
TRACKING = "kube-apiserver-legacy-service-account-token-tracking"
LAST_USED = "kubernetes.io/legacy-token-last-used"
INVALID_SINCE = "kubernetes.io/legacy-token-invalid-since"
UNUSED = timedelta(days=365)
EVERY = timedelta(days=1)
DAY = "%Y-%m-%d"


class LegacyTokenCleaner:
    """Checks all tokens once a day. unused: the time without use after which a token is marked, and again until it is deleted."""

    name = "legacy-serviceaccount-token-cleaner-controller"

    def __init__(self, unused: timedelta = UNUSED) -> None:
        self._unused = unused

    def watches(self) -> Sequence[Watch]:
        """Reads Secrets, accounts and pods; what says since when use is noted makes it begin."""
        return (Watch(CONFIG_MAPS, _if_tracking), Watch(SECRETS, no_keys), Watch(SERVICE_ACCOUNTS, no_keys), Watch(PODS, no_keys))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Mark or delete what has been unused for so long."""
        tracked = _day(((view.get(CONFIG_MAPS, TRACKING, "kube-system") or {}).get("data") or {}).get("since"))
        if tracked is None or now.replace(tzinfo=None) < tracked + timedelta(days=1) + self._unused:
            return Result(requeue_after=EVERY.total_seconds())
        last = now - self._unused
        old = [
            secret for secret in view.all(SECRETS) if secret.get("type") == TYPE and _is_unused(secret, last) and _is_listed(secret, view)
        ]
        mounted = {namespace: _mounted(view, namespace) for namespace in {namespace_of(secret) for secret in old}}
        unused = [secret for secret in old if name_of(secret) not in mounted[namespace_of(secret)]]
        return Result([intent for secret in unused for intent in _ended(secret, now, last)], requeue_after=EVERY.total_seconds())


def _is_unused(secret: Object, last: datetime) -> bool:
    """Whether a Secret is older than that and its token was not used since; a day that can't be read says nothing of either."""
    created, used = timestamps.parse(secret["metadata"].get("creationTimestamp")), labels_of(secret).get(LAST_USED)
    if is_deleting(secret) or created is None or created >= last:
        return False
    return used is None or (_day(used) is not None and used < last.strftime(DAY))


def _is_listed(secret: Object, view: View) -> bool:
    """Whether the Secret's account lists it, as those do that were made unasked."""
    annotations, metadata = annotations_of(secret), secret["metadata"]
    account = view.get(SERVICE_ACCOUNTS, annotations.get(NAME, ""), metadata["namespace"])
    if account is None or annotations.get(UID, "") not in ("", uid_of(account)):
        return False
    return any(reference.get("name") == metadata["name"] for reference in account.get("secrets") or ())


def _mounted(view: View, namespace: str) -> set[str]:
    return {name for pod in view.within(PODS, namespace) for name in secrets(pod)}


def _ended(secret: Object, now: datetime, last: datetime) -> list[Intent]:
    """Return what makes a token invalid, or deletes it where it has been so for long enough."""
    metadata, since = secret["metadata"], labels_of(secret).get(INVALID_SINCE, "")
    place = (SECRETS, metadata["namespace"], metadata["name"])
    if _day(since) is None:
        patch = {"metadata": {"uid": metadata["uid"], "labels": {INVALID_SINCE: now.strftime(DAY)}}}
        return [Intent(Patch(*place, patch), ignored_errors=(Conflict, NotFound))]
    if since >= last.strftime(DAY):
        return []
    return [Intent(Delete(*place, version=metadata["resourceVersion"]), ignored_errors=(Conflict, NotFound))]


def _day(text: object) -> datetime | None:
    try:
        return datetime.strptime(text, DAY) if isinstance(text, str) and len(text) == len("2006-01-02") else None
    except ValueError:
        return None


def _if_tracking(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if new is not None and name_of(new) == TRACKING and new["metadata"].get("namespace") == "kube-system":
        yield SWEEP
