"""The line of `moorings cluster status` about the credentials that it is run with."""

from contextlib import suppress
from datetime import UTC, datetime

import jwt

from moorings_core.base.pki.validity import WARNING, validity
from moorings_core.client.kubeconfig import Credentials
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.findings import Finding

RENEWAL = "`moorings apply -f FILE` saves a new one for a created cluster; otherwise copy a server's admin.kubeconfig"


def kubeconfig_expiry(credentials: Credentials, now: datetime, title: str = "this kubeconfig") -> list[Finding]:
    """Return when credentials expire, if they say so. Tokens are often short-lived, so one counts as a problem only once it has expired."""
    with suppress(MooringsError, OSError, ValueError, TypeError, OverflowError, jwt.InvalidTokenError):  # the first request reports these
        if credentials.certificate:
            end = validity(credentials.certificate.read()).end
            return [_finding(f"the certificate of {title}", end, now, RENEWAL, is_urgent=end - now < WARNING)]
        if expiry := jwt.decode(credentials.token, options={"verify_signature": False}).get("exp"):
            end = datetime.fromtimestamp(expiry, UTC)
            return [_finding(f"the token of {title}", end, now, "get a new one, as with `moorings access grant`", is_urgent=end < now)]
    return []


def _finding(subject: str, end: datetime, now: datetime, advice: str, *, is_urgent: bool) -> Finding:
    text = f"{subject} {'has expired' if end < now else 'expires'} on {end:%Y-%m-%d at %H:%M} UTC"
    return Finding.failed("certificates", text, advice) if is_urgent else Finding("certificates", text)
