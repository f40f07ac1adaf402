"""Continue tokens of paged lists: after which key, and at which revision, the next page begins. Pure.

Opaque to clients, as in upstream. Source of the error texts: apiserver pkg/storage/continue.go, DecodeContinue.
"""

from __future__ import annotations

import base64

import orjson

from moorings_core.base.scheme.schema import base64_complaint
from moorings_core.ports.errors import BadRequest


def encode(revision: int, after: str) -> str:
    """Return the token of the page that follows a key; revision 0 is the newest."""
    return base64.urlsafe_b64encode(orjson.dumps([revision, after])).decode()


def decode(token: str) -> tuple[int, str]:
    """Return the revision and the key of a token. Raises BadRequest."""
    try:
        match orjson.loads(base64.urlsafe_b64decode(token)):
            case [int(revision), str(after)] if revision >= 0:
                return revision, after
    except ValueError:
        pass
    why = base64_complaint(token) or "illegal base64 data at input byte 0"
    raise BadRequest(f"invalid continue token: continue key is not valid: {why}")
