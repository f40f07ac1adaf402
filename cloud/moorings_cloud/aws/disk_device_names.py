"""Names of block devices, which EC2 wants to be told with each attachment.

A name that had a volume until a moment ago, or that the image uses for itself, may leave a volume "attaching" for good. So the one that was
free for the longest time is taken, and one that was refused comes last.
Source: device names on Linux instances, in the EC2 user guide; which of them work: pkg/cloud/devicemanager of aws-ebs-csi-driver.
"""

import itertools
import time
from collections.abc import Collection
from string import ascii_lowercase
from threading import Lock

from moorings_core.ports.disks import DiskQuota

NAMES = (
    *(f"/dev/xvd{first}{second}" for first in "ab" for second in ascii_lowercase),
    *(f"/dev/xvdd{second}" for second in ascii_lowercase[:24]),
    *(f"/dev/xvd{letter}" for letter in ascii_lowercase[1:]),
    *(f"/dev/sd{letter}" for letter in ascii_lowercase[1:]),
)
REFUSED_SECONDS = 3600.0
"""How long a refused name counts as younger than any other"""
FORGET_SECONDS = 86400.0


class DeviceNames:
    """The names that this process has used on each instance. Thread-safe."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._used: dict[str, dict[str, float]] = {}

    def take(self, instance: str, in_use: Collection[str]) -> str:
        """Return a name for a new attachment; in_use: the instance's present ones. Raises DiskQuota."""
        with self._lock:
            self._forget()
            used = self._used.setdefault(instance, {})
            free = [name for name in NAMES if name not in in_use]
            if not free:
                raise DiskQuota(f"{instance} has no device name left")
            name = min(free, key=lambda each: used.get(each, 0.0))
            used[name] = time.monotonic()
            return name

    def released(self, instance: str, name: str) -> None:
        """Note that a volume was detached from this name."""
        with self._lock:
            self._used.setdefault(instance, {})[name] = time.monotonic()

    def refused(self, instance: str, name: str) -> None:
        """Note that EC2 says a name is in use, or left a volume attaching."""
        with self._lock:
            self._used.setdefault(instance, {})[name] = time.monotonic() + REFUSED_SECONDS

    def _forget(self) -> None:
        oldest = time.monotonic() - FORGET_SECONDS
        for instance in [each for each, used in itertools.islice(self._used.items(), 100) if max(used.values(), default=0) < oldest]:
            del self._used[instance]
