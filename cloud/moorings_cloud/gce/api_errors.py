"""Errors of Compute Engine as the engine knows them: by the reason that the API gives, else by the HTTP status.

Source: https://cloud.google.com/compute/docs/troubleshooting/troubleshooting-rest-api, and the codes of failed operations.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from moorings_cloud.engine.errors import (
    AccessDenied,
    CloudError,
    InvalidConfiguration,
    NoCapacity,
    OutcomeUnknown,
    QuotaExceeded,
    ResourceExists,
    ResourceInUse,
    ResourceNotFound,
    Throttled,
)

if TYPE_CHECKING:
    from google.api_core.exceptions import GoogleAPICallError


class Outdated(CloudError):
    """The resource has changed since its fingerprint was read."""


class ApiDisabled(AccessDenied):
    """The API is not enabled in the project, or was enabled a moment ago."""


class QueueFull(CloudError):
    """A machine has too many operations pending. Others are not concerned, so it slows nobody down."""


REASONS: Mapping[str, type[CloudError]] = {
    "ratelimitexceeded": Throttled,
    "userratelimitexceeded": Throttled,
    "concurrentoperationsquotaexceeded": Throttled,
    "resourceoperationrateexceeded": Throttled,
    "quotaexceeded": QuotaExceeded,
    "regionquotaexceeded": QuotaExceeded,
    "limitexceeded": QuotaExceeded,
    "zoneresourcepoolexhausted": NoCapacity,
    "zoneresourcepoolexhaustedwithdetails": NoCapacity,
    "resourcepoolexhausted": NoCapacity,
    "resourceinusebyanotherresource": ResourceInUse,
    "ipinusebyanotherresource": ResourceInUse,
    "resourceinuse": ResourceInUse,
    "resourcenotready": ResourceInUse,
    "alreadyexists": ResourceExists,
    "resourcealreadyexists": ResourceExists,
    "memberalreadyexists": ResourceExists,
    "invalidfieldvalue": InvalidConfiguration,
    "invalidusage": InvalidConfiguration,
    "invalidparameter": InvalidConfiguration,
    "externalresourcenotfound": InvalidConfiguration,
    "unsupportedoperation": InvalidConfiguration,
    "notfound": ResourceNotFound,
    "resourcenotfound": ResourceNotFound,
    "conditionnotmet": Outdated,
    "forbidden": AccessDenied,
    "permissionserror": AccessDenied,
    "accessnotconfigured": ApiDisabled,
    "serviceaccountaccessdenied": AccessDenied,
    "internalerror": OutcomeUnknown,
    "backenderror": OutcomeUnknown,
}
"""By reasons in lower case without underscores: answers write rateLimitExceeded, operations RATE_LIMIT_EXCEEDED"""
STATUSES: Mapping[int, type[CloudError]] = {
    400: InvalidConfiguration,
    401: AccessDenied,
    403: AccessDenied,
    404: ResourceNotFound,
    409: ResourceExists,
    412: Outdated,
    429: Throttled,
}
ADVICE = {
    "insufficient authentication scopes": "The server's machine needs the access scope of Compute Engine: --scopes compute-rw",
    "features are not compatible": "Each machine series takes certain disk types; the newest only hyperdisks such as hyperdisk-balanced",
    "compute.requireShieldedVm": "Set machines.parameters.secureBoot to true",
    "compute.vmCanIpForward": "Set machines.parameters.ipForwarding to false",
    "compute.vmExternalIpAccess": "Set machines.parameters.externalAddresses to false, and reach the machines through a VPN",
    "compute.requireOsLogin": "moorings logs in with a key in the instance's metadata, so the project needs an exception from this policy",
    "compute.disableGuestAttributesAccess": "moorings reads host keys from guest attributes, so the project needs an exception",
    "iam.disableServiceAccountCreation": "Name an existing account in machines.parameters.serviceAccount",
}
"""What to do, by a part of Google's message"""
LONGEST = 500
"""Characters of a message that are kept: an error of a proxy on the way is a whole page"""


def error_of(status: int, reason: str, message: str) -> CloudError:
    """Return the error for an answer, or for a failed operation."""
    kind = REASONS.get(reason.replace("_", "").lower()) or STATUSES.get(status, OutcomeUnknown)
    if "too many pending operations" in message.lower():
        kind = QueueFull
    elif "before or it is disabled" in message:  # APIs other than Compute Engine's give no reason in `errors`
        kind = ApiDisabled
    elif "constraints/" in message:  # an organization's policy, with the status and reason of a stale fingerprint
        kind = InvalidConfiguration
    text = re.sub(r"^[A-Z]+ https?://\S+: ", "", message)
    text = " ".join(re.sub(r"<[^<>]*>", " ", text).split()) if text.startswith("<") else text
    advice = "".join(f" {advice}" for cause, advice in ADVICE.items() if cause in text)
    return kind((text[:LONGEST] or reason or f"HTTP status {status}") + advice)


def operation_error(operation: Mapping[str, Any]) -> CloudError | None:
    """Return why an operation has failed, None for one that has not."""
    errors = (operation.get("error") or {}).get("errors") or ()
    if not errors:
        return None
    message = "; ".join(str(each.get("message") or each.get("code")) for each in errors)
    return error_of(int(operation.get("httpErrorStatusCode") or 0), str(errors[0].get("code") or ""), message)


def reason_of(error: GoogleAPICallError) -> str:
    """Return the first reason of an error response, such as "notFound", or ""."""
    return next((str(each.get("reason", "")) for each in error.errors or () if isinstance(each, Mapping)), "")


def translate(caught: Exception) -> CloudError | None:
    """Return the engine's error for one of Google's client, or of the connection under it; None for a mistake of our own."""
    from google.api_core.exceptions import GoogleAPICallError
    from google.auth.exceptions import GoogleAuthError, TransportError
    from google.protobuf.json_format import ParseError

    if isinstance(caught, GoogleAPICallError):
        return error_of(int(caught.code or 0), reason_of(caught), str(caught.message))
    if isinstance(caught, GoogleAuthError) and not isinstance(caught, TransportError):
        return AccessDenied(f"no valid credentials for Google Cloud: {caught}"[:LONGEST])
    if isinstance(caught, (OSError, ValueError, ParseError, TransportError)):  # no answer, or one that is no JSON
        return OutcomeUnknown(f"{type(caught).__name__}: {caught}"[:LONGEST])
    return None
