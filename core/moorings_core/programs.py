"""Finds installed programs. Debian has daemons in sbin, which a user's PATH lacks; set-up links some next to Python."""

from __future__ import annotations

import os
import shutil
import sys

SEARCH = os.pathsep.join((os.environ.get("PATH", os.defpath), "/usr/sbin", "/usr/local/sbin", os.path.dirname(sys.executable)))


def find(name: str) -> str | None:
    """Return the path of a program, None where it is not installed."""
    return shutil.which(name, path=SEARCH)
