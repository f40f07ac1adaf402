"""Bootstrap tokens, with which new machines join: Secrets of type bootstrap.kubernetes.io/token in kube-system.

Source: upstream's bootstrap token authenticator and k8s.io/cluster-bootstrap.
"""

import base64
import binascii
import datetime
import hmac
import re

from moorings_core.base.log import get_logger
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.objects import Key, Object

log = get_logger(__name__)
TOKEN = re.compile(r"([a-z0-9]{6})\.([a-z0-9]{16})")
GROUP = re.compile(r"system:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]")
TYPE = "bootstrap.kubernetes.io/token"
NAMESPACE = "kube-system"
BASE_GROUP = "system:bootstrappers"


def check(cache: WatchCache, token: str) -> User | None:
    """Return the user of a valid bootstrap token that has not expired and is meant for authentication; None otherwise."""
    parts = TOKEN.fullmatch(token)
    if parts is None:
        return None
    identity, secret = parts.groups()
    stored = cache.collection("", "secrets").get(Key(NAMESPACE, f"bootstrap-token-{identity}"))
    if stored is None or stored.object.get("type") != TYPE or "deletionTimestamp" in stored.object["metadata"]:
        return None
    try:
        data = {k: base64.b64decode(v).decode() for k, v in (stored.object.get("data") or {}).items()}
    except (binascii.Error, UnicodeDecodeError):
        return None
    if not hmac.compare_digest(data.get("token-secret", ""), secret) or data.get("token-id") != identity:
        return None
    if not _is_live(data) or data.get("usage-bootstrap-authentication") != "true":
        return None
    groups = _groups(data, identity)
    return None if groups is None else User(f"system:bootstrap:{identity}", (*groups, "system:authenticated"))


def _is_live(data: Object) -> bool:
    text = data.get("expiration", "")
    if not text:
        return True
    try:
        end = datetime.datetime.fromisoformat(text)
    except ValueError:
        return False
    return end.tzinfo is not None and end > datetime.datetime.now(datetime.UTC)


def _groups(data: Object, identity: str) -> tuple[str, ...] | None:
    given = {group.strip() for group in data.get("auth-extra-groups", "").split(",")} - {""}
    wrong = sorted(group for group in given if not GROUP.fullmatch(group))
    if wrong:
        log.warning("bootstrap token has an invalid group", token=identity, group=wrong[0])
        return None
    return tuple(sorted(given | {BASE_GROUP}))
