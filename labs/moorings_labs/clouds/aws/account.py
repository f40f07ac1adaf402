"""One region of one account: what exists in it, its limits and its clock. Rules read and change this; they don't know the server."""

from __future__ import annotations

import heapq
import itertools
import threading
import time
from collections.abc import Callable
from typing import Any

from moto.backends import get_backend

ACCOUNT = "123456789012"
LIMITS = {
    "network-load-balancers": 50,
    "target-groups": 3000,
    "listeners-per-network-load-balancer": 50,
    "targets-per-target-group": 1000,
    "volumes": 5000,
    "attachments-per-instance": 28,
    "addresses-per-interface": 10,
    "routes-per-route-table": 50,
    "rules-per-security-group": 60,
    "modifications-per-volume-and-day": 4,
}
"""Default quotas, and what an m5.large has; tests change them. Source: the user guides of Elastic Load Balancing, EBS, EC2 and VPC"""


class Account:
    """The state of the double.

    settle: seconds for which what was asked for is under way (creating, attaching, provisioning, initial); `pass_time` shortens them.
    healthy: says whether a target answers health checks, by instance id and port. page_size: the most items that an answer has.
    lock: nothing changes while it is held.
    """

    def __init__(self, region: str, settle: float) -> None:
        self.region = region
        self.settle = settle
        self.limits = dict(LIMITS)
        self.page_size = 1000
        self.healthy: Callable[[str, int], bool] = lambda instance, port: True
        self.lock = threading.RLock()
        self._clear()

    @property
    def ec2(self) -> Any:
        """What moto keeps of EC2: for set-up and checks that are no calls."""
        return get_backend("ec2")[ACCOUNT][self.region]

    @property
    def elb(self) -> Any:
        """What moto keeps of load balancers."""
        return get_backend("elbv2")[ACCOUNT][self.region]

    @property
    def now(self) -> float:
        """The present time of this double, in seconds."""
        return time.monotonic() + self._passed

    def pass_time(self, seconds: float) -> None:
        """Let time pass here and nowhere else."""
        with self.lock:
            self._passed += seconds
            self._advance()

    def later(self, seconds: float, change: Callable[[], object]) -> None:
        """Make a change with the first call after some time."""
        heapq.heappush(self._changes, (self.now + seconds, next(self._numbers), change))

    def _clear(self) -> None:
        self._passed = 0.0
        self.lingering: list[Any] = []  # deleted load balancers whose network interfaces are still there
        self._numbers = itertools.count()
        self._changes: list[tuple[float, int, Callable[[], object]]] = []

    def _advance(self) -> None:
        while self._changes and self._changes[0][0] <= self.now:
            heapq.heappop(self._changes)[2]()
