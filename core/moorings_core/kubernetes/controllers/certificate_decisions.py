"""What moorings' own signers write into a CertificateSigningRequest."""

import base64
from datetime import datetime

from moorings_core.client.resources import CERTIFICATE_SIGNING_REQUESTS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Update
from moorings_core.ports.errors import Conflict, NotFound
from moorings_core.ports.objects import Object, status_of

from .framework import Intent


def is_over(request: Object) -> bool:
    """Whether a request is signed, denied or has failed."""
    return bool(status_of(request).get("certificate")) or any(conditions.is_true(request, c) for c in ("Denied", "Failed"))


def refuse(request: Object, reason: str, message: str, now: datetime) -> Intent:
    """Deny a request; one that is approved already can only fail."""
    return _decide(request, "Failed" if conditions.is_true(request, "Approved") else "Denied", reason, message, now)


def grant(request: Object, certificate: bytes, why: str, now: datetime) -> Intent:
    """Return the next of two writes: the approval, then the certificate."""
    if not conditions.is_true(request, "Approved"):
        return _decide(request, "Approved", "AutoApproved", why, now)
    return _write(request, "status", {"certificate": base64.b64encode(certificate).decode()})


def _decide(request: Object, kind: str, reason: str, message: str, now: datetime) -> Intent:
    condition = {"type": kind, "status": "True", "reason": reason, "message": message, "lastUpdateTime": timestamps.stamp(now)}
    before = status_of(request).get("conditions") or ()
    return _write(request, "status" if kind == "Failed" else "approval", {"conditions": [*before, condition]})


def _write(request: Object, subresource: str, fields: Object) -> Intent:
    changed = request | {"status": status_of(request) | fields}
    return Intent(Update(CERTIFICATE_SIGNING_REQUESTS, changed, subresource=subresource), ignored_errors=(Conflict, NotFound))
