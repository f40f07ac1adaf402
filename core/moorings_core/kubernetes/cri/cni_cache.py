"""The runtime's cache of CNI results, which is written without a sync.

A power cut or a full disk leaves an empty file, with which containerd never stops the sandbox; without the file it does.
Source: libcni/api.go, getCachedResult; github.com/containernetworking/cni/issues/1055.
"""

import glob
import json
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from moorings_core.base.values.lenient import accepts

RESULTS = Path("/var/lib/cni/results")
"""Its files are named NETWORK-SANDBOX-INTERFACE"""
WRITE_SECONDS = 2.0
UNREADABLE = "cached result"
"""In the runtime's error"""


def remove_damaged(sandbox: str) -> list[Path]:
    """Delete and return the results of a sandbox that are not JSON. Blocks."""
    return _remove_damaged(RESULTS.glob(f"*-{glob.escape(sandbox)}-*"))


def remove_all_damaged() -> list[Path]:
    """As `remove_damaged`, for a node whose kubelet does not do it. A file that may still be being written stays."""
    settled = []
    for file in RESULTS.glob("*"):
        with suppress(OSError):  # its sandbox has just been stopped
            if abs(time.time() - file.stat().st_mtime) > WRITE_SECONDS:
                settled.append(file)
    return _remove_damaged(settled)


def _remove_damaged(files: Iterable[Path]) -> list[Path]:
    removed = []
    for file in files:
        with suppress(OSError):  # the caller reports the runtime's error
            if not accepts(json.loads, file.read_bytes()):
                file.unlink()
                removed.append(file)
    return removed
