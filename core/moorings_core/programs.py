"""Finds installed programs. Debian has daemons in sbin, which a user's PATH lacks."""

from __future__ import annotations

import os
import shutil

SEARCH = os.pathsep.join((os.environ.get("PATH", os.defpath), "/usr/sbin", "/usr/local/sbin"))


def find(name: str) -> str | None:
    """Return the path of a program, None where it is not installed."""
    return shutil.which(name, path=SEARCH)
