"""The CNI error object and its codes. Source: containernetworking/cni SPEC.md, section Error."""

import json
from typing import Any

from moorings_core.ports.errors import MooringsError

INCOMPATIBLE = 1
BAD_ENVIRONMENT = 4
IO_FAILURE = 5
DECODE_FAILURE = 6
INVALID_CONFIG = 7
INVALID_NETNS = 8
TRY_AGAIN = 11
UNAVAILABLE = 50
DEGRADED = 51
FAILED = 100
CHECK_FAILED = 101


class CniError(MooringsError):
    """An error as the runtime is to read it. Codes from 100 are this plugin's own."""

    def __init__(self, code: int, message: str, details: str = "") -> None:
        super().__init__(message)
        self.code, self.message, self.details = code, message, details

    def to_json(self, version: str) -> str:
        """Return the error object for stdout."""
        body: dict[str, Any] = {"cniVersion": version, "code": self.code, "msg": self.message}
        return json.dumps(body | ({"details": self.details} if self.details else {}))
