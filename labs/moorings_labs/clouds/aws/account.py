"""One region of one account: what exists in it, its limits, faults and clock. Rules read and change this; they don't know the server."""

from __future__ import annotations

import hashlib
import heapq
import secrets
import threading
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, NoReturn

from moto.backends import get_backend
from moto.core.exceptions import ServiceException
from moto.core.responses import ActionResult

from moorings_cloud.aws.permissions import policy

from .policy import ADMINISTRATOR

ACCOUNT = "123456789012"
SERVER_KEY = "AKIAIOSFODNN7EXAMPLE"
"""An access key with the policy that `moorings cloud permissions aws --role server` prints"""
CREATOR_KEY = "AKIACREATOR00EXAMPLE"
"""The same for `--role creator`"""
ADMINISTRATOR_KEY = "AKIAADMIN0000EXAMPLE"
"""For what the account's owner does beside moorings"""
SECRET = "secret"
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
    "vpcs": 5,
    "elastic-addresses": 5,
    "vcpus": 1152,
}
"""Default quotas, and what an m5.large has; tests change them. Source: the user guides of Elastic Load Balancing, EBS, EC2 and VPC.
The quota of vCPUs differs between accounts, and is one for Spot and On-Demand instances here"""
KEPT = (
    "limits", "zones_down", "denied", "throttled", "refusals", "users", "sessions", "linked_services", "spreading", "lingering", "answers",
    "spot_requests", "profile", "_changes", "_number",
)  # fmt: skip
"""The attributes that are saved with moto's state"""


@dataclass(frozen=True, slots=True)
class Profile:
    """What AWS allows an account apart from its quotas. The defaults are those of an established one."""

    has_free_plan: bool = False
    is_verified: bool = True
    allows_load_balancers: bool = True


NEW_ACCOUNT = Profile(has_free_plan=True, is_verified=False, allows_load_balancers=False)


class Account:
    """The state of the double. Nothing changes while `lock` is held.

    settle: seconds for which what was asked for is under way (pending, attaching, provisioning); `pass_time` shortens them.
    healthy: says whether a target answers health checks, by instance id and port. page_size: the most items that an answer has.
    on_change: called under the lock after every change, before the answer goes out.

    Faults: `zones_down` have no capacity, `limits` are the quotas, `denied` has actions (with `*`) that nobody may use, and `throttled`
    is the share of calls that are refused for their rate. `refusals` counts by these four names. `late_credentials` is the number of
    requests for a role that the metadata service is yet to fail.
    """

    def __init__(self, region: str, settle: float) -> None:
        self.region = region
        self.settle = settle
        self.limits = dict(LIMITS)
        self.page_size = 1000
        self.healthy: Callable[[str, int], bool] = lambda instance, port: True
        self.on_change: Callable[[], object] = lambda: None
        self.lock = threading.RLock()
        self._clear()

    def regions(self, service: str) -> Any:
        """Return moto's backends of a service by region."""
        return get_backend(service)[ACCOUNT]  # type: ignore[call-overload]

    @property
    def ec2(self) -> Any:
        """What moto keeps of EC2: for set-up and checks that are no calls."""
        return self.regions("ec2")[self.region]

    @property
    def elb(self) -> Any:
        """What moto keeps of load balancers."""
        return self.regions("elbv2")[self.region]

    @property
    def iam(self) -> Any:
        """What moto keeps of roles and instance profiles."""
        return self.regions("iam")["aws"]

    @property
    def s3(self) -> Any:
        """What moto keeps of buckets."""
        return self.regions("s3")["aws"]

    def instances(self) -> list[Any]:
        """Return moto's instances, terminated ones included."""
        return [instance for reservation in self.ec2.reservations.values() for instance in reservation.instances]

    def resource(self, name: str) -> Any:
        """Return moto's object for an id of EC2, or None."""
        ec2 = self.ec2
        prefix = name.partition("-")[0]
        if prefix == "sg":
            return ec2.get_security_group_from_id(name)
        listed = {"i": self.instances, "subnet": ec2.describe_subnets, "eipalloc": ec2.addresses.copy}
        if prefix in listed:
            return next((resource for resource in listed[prefix]() if resource.id == name), None)
        tables = (ec2.amis, ec2.enis, ec2.internet_gateways, ec2.route_tables, ec2.snapshots, ec2.volumes, ec2.vpcs, self.spot_requests)
        return next((table[name] for table in tables if name in table), None)

    def add_user(self, *policies: str) -> tuple[str, str]:
        """Return the access key and the secret of a new user with these policy documents."""
        key = f"AKIA{secrets.token_hex(8).upper()}"
        self.users[key] = list(policies)
        return key, SECRET

    def role_of(self, instance_id: str) -> str:
        """Return the name of the role in an instance's profile, "" without one."""
        association = self.ec2.iam_instance_profile_associations.get(instance_id)
        roles = association.iam_instance_profile.roles if association else []
        return str(roles[0].name) if roles else ""

    def session_of(self, role: str) -> str:
        """Return the access key that instances with a role are given."""
        key = f"ASIA{hashlib.sha256(role.encode()).hexdigest()[:16].upper()}"
        self.sessions[key] = role
        return key

    def is_throttling(self) -> bool:
        """Whether to refuse the next call. Refusals are spread evenly, so that runs can be repeated."""
        self._throttling += self.throttled
        due = self._throttling >= 1
        self._throttling -= due
        return due

    def refuse(self, fault: str, code: str, message: str) -> NoReturn:
        """Answer with the error that a fault causes, and count it."""
        self.refusals[fault] += 1
        raise ServiceException(code, message)

    @property
    def now(self) -> float:
        """The present time of this double, in seconds."""
        return time.monotonic() + self._passed

    def pass_time(self, seconds: float) -> None:
        """Let time pass here and nowhere else. 0 makes the changes that are due."""
        with self.lock:
            self._passed += seconds
            if self._advance():
                self.on_change()

    def later(self, seconds: float, change: Callable[[], object]) -> None:
        """Make a change with the first call after some time. It must be picklable: a `partial`, not a lambda."""
        self._number += 1
        heapq.heappush(self._changes, (self.now + seconds, self._number, change))

    def spread(self, news: str) -> None:
        """Keep something in `spreading` for as long as changes take."""
        self.spreading.add(news)
        self.later(self.settle, partial(self.spreading.discard, news))

    def _clear(self) -> None:
        self.zones_down: set[str] = set()
        self.unoffered: set[tuple[str, str]] = set()  # instance types with a zone that lacks them
        self.denied: set[str] = set()
        self.throttled = 0.0
        self.late_credentials = 0
        self.profile = Profile()
        self.refusals: Counter[str] = Counter()
        self.users = {SERVER_KEY: [policy("server")], CREATOR_KEY: [policy("creator")], ADMINISTRATOR_KEY: [ADMINISTRATOR]}
        self.sessions: dict[str, str] = {}  # roles by access key
        self.linked_services: set[str] = set()  # those that have their service-linked role
        self.spreading: set[str] = set()  # new resources and changes that not all of EC2 knows of yet
        self.lingering: list[Any] = []  # deleted load balancers whose network interfaces are still there
        self.answers: dict[tuple[str, ...], tuple[object, ActionResult]] = {}  # by client token
        self.spot_requests: dict[str, Any] = {}
        self._throttling = 0.0
        self._passed = 0.0
        self._number = 0
        self._changes: list[tuple[float, int, Callable[[], object]]] = []

    def _advance(self) -> bool:
        """Make the changes that are due, and return whether there were any."""
        changed = False
        while self._changes and self._changes[0][0] <= self.now:
            heapq.heappop(self._changes)[2]()
            changed = True
        return changed


def tags_of(resource: Any) -> dict[str, str]:
    """Return the tags of one of moto's objects of EC2."""
    return {tag["key"]: tag["value"] for tag in resource.get_tags()}
