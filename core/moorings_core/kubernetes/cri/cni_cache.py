"""The runtime's cache of CNI results, which is written without a sync.

A power cut or a full disk leaves an empty file, with which containerd never stops the sandbox; without the file it does.
Source: libcni/api.go, getCachedResult; github.com/containernetworking/cni/issues/1055.
"""

import glob
import json
from contextlib import suppress
from pathlib import Path

RESULTS = Path("/var/lib/cni/results")
"""Its files are named NETWORK-SANDBOX-INTERFACE"""
UNREADABLE = "cached result"
"""In the runtime's error"""


def remove_damaged(sandbox: str) -> list[Path]:
    """Delete and return the results of a sandbox that are not JSON. Blocks."""
    removed = []
    for file in RESULTS.glob(f"*-{glob.escape(sandbox)}-*"):
        with suppress(OSError):  # the caller reports the runtime's error
            if not _is_json(file.read_bytes()):
                file.unlink()
                removed.append(file)
    return removed


def _is_json(content: bytes) -> bool:
    try:
        json.loads(content)
    except ValueError:
        return False
    return True
