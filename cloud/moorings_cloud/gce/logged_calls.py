"""What the call log records of a request to Google, and of its response. Pure."""

from __future__ import annotations

import re
from urllib.parse import urlsplit

from moorings_core.base.call_log import NO_RESPONSE, OK, Response

from .api_errors import reason_of
from .paths import Json

KEYWORDS = frozenset({
    "v1", "compute", "projects", "global", "regions", "zones", "aggregated", "instances", "updateNetworkInterface", "disks", "firewalls",
    "routers", "services", "enable", "operations", "serviceAccounts", "roles", "getIamPolicy", "setIamPolicy", "testIamPermissions",
    "storage", "upload", "download", "b", "o", "iam",
})  # fmt: skip
"""The parts of a path that name nothing of the user's"""


def operation_of(verb: str, url: str) -> str:
    """Return a request as "GET /v1/projects/*/roles/*"."""
    path = re.sub(r"[^/:]+", lambda part: part[0] if part[0] in KEYWORDS else "*", urlsplit(url).path)
    return f"{verb} {path}"


def response_of(outcome: Json | Exception) -> Response:
    """Return the status and the reason. A failed operation arrives in a successful response."""
    from google.api_core.exceptions import GoogleAPICallError

    if isinstance(outcome, GoogleAPICallError):
        return Response(int(outcome.code or NO_RESPONSE), reason_of(outcome))
    if isinstance(outcome, Exception):
        return Response(NO_RESPONSE, type(outcome).__name__)
    errors = (outcome.get("error") or {}).get("errors")
    return Response(OK, str(errors[0].get("code", ""))) if errors else Response()
