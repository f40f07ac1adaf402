"""Errors as the Compute Engine API answers them."""

import re

from .documents import Json

CODES = {"notFound": "RESOURCE_NOT_FOUND", "alreadyExists": "RESOURCE_ALREADY_EXISTS", "invalid": "INVALID_FIELD_VALUE"}
"""Codes in operations where they are not simply the reason in capitals"""


class GceError(Exception):
    """An answer other than success. status: of HTTP; reason: as in Google's `errors`, such as quotaExceeded."""

    def __init__(self, status: int, reason: str, message: str) -> None:
        super().__init__(f"{status} {reason}: {message}")
        self.status, self.reason, self.message = status, reason, message

    @property
    def code(self) -> str:
        """The code that an operation has for it, such as QUOTA_EXCEEDED."""
        return CODES.get(self.reason) or re.sub(r"(?<!^)(?=[A-Z])", "_", self.reason).upper()

    def document(self) -> Json:
        """Return the body of the answer."""
        errors = [{"message": self.message, "domain": "global", "reason": self.reason}]
        return {"error": {"code": self.status, "message": self.message, "errors": errors}}


def invalid(field: str, value: object, why: str) -> GceError:
    """A field or parameter has a value that can't be."""
    return GceError(400, "invalid", f"Invalid value for field '{field}': '{value}'. {why}")


def unreadable(message: str) -> GceError:
    """The request doesn't fit the API's schema."""
    return GceError(400, "badRequest", f"Invalid JSON payload received. {message}")


def not_found(link: str) -> GceError:
    return GceError(404, "notFound", f"The resource '{link}' was not found")


def exists(link: str) -> GceError:
    return GceError(409, "alreadyExists", f"The resource '{link}' already exists")


def not_ready(link: str) -> GceError:
    return GceError(400, "resourceNotReady", f"The resource '{link}' is not ready")


def in_use(kind: str, link: str, user: str) -> GceError:
    message = f"The {kind} resource '{link}' is already being used by '{user}'"
    return GceError(400, "resourceInUseByAnotherResource", message)


def stale(what: str = "fingerprint") -> GceError:
    return GceError(412, "conditionNotMet", f"Invalid {what}.")
