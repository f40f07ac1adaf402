"""What ResourceClaims ask for, joined with their DeviceClasses. Source: resource.k8s.io/v1 DeviceClaim."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from moorings_core.ports.objects import Object, spec_of

from .devices import Device
from .errors import AllocationError
from .selectors import selector_of
from .steps import Steps

MAX_ALTERNATIVES = 8
"""Of firstAvailable; the first one scores so much, each later one less"""


@dataclass(frozen=True, slots=True, eq=False)
class Constraint:
    """Devices must all have an attribute, with the same value or with distinct ones."""

    attribute: str
    distinct: bool


class Alternative:
    """One way to satisfy a request: its `exactly`, or one entry of its `firstAvailable`."""

    def __init__(
        self, claim: int, request: str, given: Object, device_class: Object, constraints: Sequence[Constraint], score: int
    ) -> None:
        self.claim, self.request, self.given, self.device_class = claim, request, given, device_class
        self.constraints, self.score = constraints, score
        self.own_name: str = given.get("name", request)
        self.name = full_name(request, given)
        self.wants_all = given.get("allocationMode") == "All"
        self.count: int = given.get("count") or 1
        self.admin = bool(given.get("adminAccess"))
        self.capacity: Mapping[str, str] = (given.get("capacity") or {}).get("requests") or {}
        owners = ((f"class {given['deviceClassName']}", spec_of(device_class)), ("", given))
        self._selectors = [
            (owner, i, selector_of(each["cel"]["expression"]))
            for owner, spec in owners
            for i, each in enumerate(spec.get("selectors") or ())
        ]

    def selects(self, device: Device, steps: Steps) -> bool:
        """Whether the selectors of the class and of the request all match. Raises AllocationError, SearchTooLong."""
        for owner, index, selector in self._selectors:
            verdict = device.verdict(selector, steps)
            if isinstance(verdict, str):
                text = f"{owner}: selector #{index} on device {device}: CEL runtime error: {verdict}"
                raise AllocationError(text, None if owner else self.claim)
            if not verdict:
                return False
        return True

    def tolerates(self, device: Device) -> bool:
        """Whether every taint that keeps a device from being allocated is tolerated."""
        return all(any(_tolerates(each, taint) for each in self.given.get("tolerations") or ()) for taint in device.taints)

    def error(self, text: str) -> AllocationError:
        """Return an error that names the claim and the request."""
        return AllocationError(f", request {self.own_name}: {text}", self.claim)


Request = Sequence[Alternative]
"""The alternatives of a request, the preferred one first"""


def requests_of(claims: Sequence[Object], classes: Mapping[str, Object]) -> list[Request]:
    """Return the requests of claims, each given by its spec.devices, in order; all their classes must exist."""
    return [request for index, claim in enumerate(claims) for request in _requests(index, claim, classes)]


def alternatives_of(request: Object) -> Sequence[Object]:
    """Return `firstAvailable` of a request, or its `exactly` alone."""
    return request.get("firstAvailable") or [request["exactly"]]


def full_name(request: str, alternative: Object) -> str:
    """Return how results and constraints refer to an alternative."""
    return f"{request}/{alternative['name']}" if "name" in alternative else request


def _requests(index: int, claim: Object, classes: Mapping[str, Object]) -> list[Request]:
    constraints = [(set(each.get("requests") or ()), _constraint(each)) for each in claim.get("constraints") or ()]

    def alternative(request: str, rank: int, given: Object) -> Alternative:
        own = [each for names, each in constraints if not names or names & {request, full_name(request, given)}]
        return Alternative(index, request, given, classes[given["deviceClassName"]], own, MAX_ALTERNATIVES - rank if "name" in given else 0)

    return [[alternative(each["name"], *ranked) for ranked in enumerate(alternatives_of(each))] for each in claim.get("requests") or ()]


def _constraint(given: Object) -> Constraint:
    return Constraint(given.get("matchAttribute") or given["distinctAttribute"], not given.get("matchAttribute"))


def _tolerates(toleration: Object, taint: Object) -> bool:
    if any(toleration.get(field) and toleration[field] != taint.get(field) for field in ("effect", "key")):
        return False
    return toleration.get("operator") == "Exists" or (toleration.get("value") or "") == (taint.get("value") or "")
