"""CEL selectors on devices, each evaluated once for all devices that look the same to it.

Source: k8s.io/dynamic-resource-allocation/cel (compile.go, errors.go). The API server has checked each expression's type and estimated
cost; the evaluator bounds what it really costs.
"""

from __future__ import annotations

import functools
import re
import time
from collections.abc import Callable, Mapping
from typing import Any

from moorings_core.base.values.quantity import parse
from moorings_core.ports.objects import Object

from .steps import Steps

# Selectors that are kept, and verdicts of each
MAX_SELECTORS = 128
MAX_VERDICTS = 256

MAX_UNKNOWN_DOMAINS = 32
# What an evaluation counts as; what must be left for one that compiles or loops, which keeps it off the event loop
EVALUATION_STEPS = 50
LONG_STEPS = 5_000

NO_SUCH_KEY = "no such key: "
HINT = ". consider using CEL optional chaining (.? followed by orValue()) or guarding the check with has() for optional fields"
_LOOP = re.compile(r"\.\s*(all|exists\w*|map|filter|transform\w+|sortBy|range)\s*\(")
_DOMAIN = r"""\[(?:"[\w.-]*"|'[\w.-]*'|device\.driver)\]"""
_NAME = r"""(?:\.\??(?P<field>\w+)\b(?!\s*(?:\(|//))|\[\??["'](?P<index>\w+)["']\])"""
_NAMED = re.compile(rf"\bdevice\.(?:driver\b|allowMultipleAllocations\b|(?:attributes|capacity){_DOMAIN}{_NAME})")
Verdict = bool | str
"""Whether a device matches, or the evaluation's error"""


class Selector:
    """An expression and its verdicts, by what it reads of a device: a serial number that it does not name costs no evaluation."""

    def __init__(self, expression: str) -> None:
        self._expression, self._names = expression, _names_read(expression)
        self._loops = bool(_LOOP.search(expression))
        self._verdicts: dict[str, Verdict] = {}

    def verdict(self, driver: str, device: Object, steps: Steps) -> Verdict:
        """Return the verdict on a device as its slice lists it. Raises SearchTooLong."""
        named = (*(device.get("attributes") or {}).items(), None, *(device.get("capacity") or {}).items())
        read = [each for each in named if each is None or self._names is None or each[0].rpartition("/")[2] in self._names]
        key = repr((driver, device.get("allowMultipleAllocations"), read))
        found = self._verdicts.get(key)
        return self._learn(key, driver, device, steps) if found is None else found

    def _learn(self, key: str, driver: str, device: Object, steps: Steps) -> Verdict:
        """The evaluator does not report its iterations, so a loop counts by its CPU time."""
        steps.require(LONG_STEPS if self._loops or not self._verdicts else 0)
        if len(self._verdicts) >= MAX_VERDICTS:
            self._verdicts = {}
        compiled, begun = bool(self._verdicts), time.thread_time()
        found = self._verdicts[key] = _evaluate(self._expression, _variable(driver, device))
        looped = int((time.thread_time() - begun) * 1e6) if self._loops and compiled else 0
        steps.spend(EVALUATION_STEPS + len(self._expression) // 4 + looped)
        return found


selector_of = functools.lru_cache(maxsize=MAX_SELECTORS)(Selector)


def _names_read(expression: str) -> set[str] | None:
    """Return the attributes and capacities that an expression can read; None if it uses `device` in any way that does not name one."""
    if re.search(r"\bdevice\b", _NAMED.sub("", expression)):
        return None
    return {name for found in _NAMED.finditer(expression) if (name := found["field"] or found["index"])}


def _evaluate(expression: str, device: Object) -> Verdict:
    from moorings_core.base import cel  # large, and most clusters have no devices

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
    from moorings_core.base import cel  # see _evaluate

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
    from moorings_core.base.cel.library.declare import QUANTITY, SEMVER, box  # see _evaluate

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
