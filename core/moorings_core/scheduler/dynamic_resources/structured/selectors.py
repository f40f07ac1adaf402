"""CEL selectors on devices, each evaluated once for all devices that look the same.

Source: k8s.io/dynamic-resource-allocation/cel (compile.go, errors.go). The API server has checked each expression's type and estimated
cost; the evaluator bounds what it really costs.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from typing import Any
from weakref import WeakValueDictionary

from moorings_core.ports.objects import Object
from moorings_core.values.quantity import parse

from .steps import Steps

MAX_CACHED_SELECTORS = 128
"""Results kept for one kind of device"""
MAX_UNKNOWN_DOMAINS = 32
EVALUATION_STEPS, LOOP_STEPS = 50, 5_000
"""What an evaluation counts as, and one with a loop, which may be long"""
NO_SUCH_KEY = "no such key: "
HINT = ". consider using CEL optional chaining (.? followed by orValue()) or guarding the check with has() for optional fields"
_LOOP = re.compile(r"\.\s*(all|exists\w*|map|filter|transform\w+|sortBy|range)\s*\(")
Verdict = bool | str
"""Whether a device matches, or the evaluation's error"""


class Traits:
    """What a selector can see of a device, and the verdicts on it."""

    def __init__(self, driver: str, device: Object) -> None:
        self._driver, self._device = driver, device
        self._verdicts: dict[str, Verdict] = {}

    def verdict(self, expression: str, steps: Steps) -> Verdict:
        """Return a selector's verdict. Raises SearchTooLong."""
        found = self._verdicts.get(expression)
        if found is None:
            steps.spend(LOOP_STEPS if _LOOP.search(expression) else EVALUATION_STEPS + len(expression) // 4)
            if len(self._verdicts) >= MAX_CACHED_SELECTORS:
                self._verdicts = {}
            found = self._verdicts[expression] = _evaluate(expression, _variable(self._driver, self._device))
        return found


_known: WeakValueDictionary[str, Traits] = WeakValueDictionary()


def traits_of(driver: str, device: Object) -> Traits:
    """Return the traits of a device: one object for all with the same driver, attributes and capacity."""
    text = json.dumps([driver, device.get("allowMultipleAllocations"), device.get("attributes"), device.get("capacity")])
    return _known.setdefault(text, Traits(driver, device))


def _evaluate(expression: str, device: Object) -> Verdict:
    from moorings_core import cel  # large, and most clusters have no devices

    try:
        value = _with_unknown_domains(expression, device)
    except cel.CelError as error:
        return f"{error}{HINT}" if NO_SUCH_KEY in str(error) else str(error)
    if isinstance(value, bool):
        return value
    kind = "string" if isinstance(value, str) else type(value).__name__
    return f"CEL result of type {kind} could not be converted to bool"


def _with_unknown_domains(expression: str, device: Object) -> Any:
    """Evaluate; an unknown domain is an empty map. The evaluator has no maps with a default, so a missed key is added as a domain."""
    from moorings_core import cel  # see _evaluate

    program = cel.compile(expression, {"device": cel.DYN})
    for _ in range(MAX_UNKNOWN_DOMAINS):
        try:
            return program.evaluate({"device": device})
        except cel.EvaluationError as error:
            _, missed, key = str(error).partition(NO_SUCH_KEY)
            if not missed or (key in device["attributes"] and key in device["capacity"]):
                raise
            device["attributes"].setdefault(key, {})
            device["capacity"].setdefault(key, {})
    return program.evaluate({"device": device})


def _variable(driver: str, device: Object) -> Object:
    from moorings_core.cel.library.declare import QUANTITY, SEMVER, box  # see _evaluate

    def attribute(given: Object) -> Any:
        return box(SEMVER, given["version"]) if "version" in given else next(iter(given.values()), None)

    return {
        "driver": driver,
        "allowMultipleAllocations": bool(device.get("allowMultipleAllocations")),
        "attributes": _by_domain(driver, device.get("attributes") or {}, attribute),
        "capacity": _by_domain(driver, device.get("capacity") or {}, lambda given: box(QUANTITY, str(parse(str(given["value"]))))),
    }


def _by_domain(driver: str, named: Mapping[str, Object], value_of: Callable[[Object], Any]) -> Object:
    found: Object = {}
    for name, given in named.items():
        domain, slash, local = name.partition("/")
        found.setdefault(domain if slash else driver, {})[local if slash else name] = value_of(given)
    return found
