"""The UID of a restored copy. It shows that it is a copy's, and of which cluster, so that no record has to say so. Pure.

Source: RFC 9562, section 5.8: a UUID of version 8 has a layout of its maker's choice. All other clusters have version 4.
"""

import hashlib
import secrets

VERSION_POSITION = 14


def new_copy_uid(original: str) -> str:
    """Return another one at each call."""
    return _uid(secrets.token_hex(4), original)


def is_copy(uid: str) -> bool:
    """Whether a cluster was restored as a copy."""
    return uid[VERSION_POSITION : VERSION_POSITION + 1] == "8"


def is_copy_of(uid: str, original: str) -> bool:
    """Whether a cluster was restored as a copy of a certain other one."""
    return uid == _uid(uid[:8], original)


def _uid(prefix: str, original: str) -> str:
    digest = hashlib.sha256(f"{prefix} {original}".encode()).hexdigest()
    return f"{prefix}-{digest[:4]}-8{digest[4:7]}-8{digest[7:10]}-{digest[10:22]}"
