"""Value checks for backends' parameters, as lenient as the backends themselves: a number or an amount may be quoted."""

from __future__ import annotations

import ipaddress
import re
import shutil
from collections.abc import Mapping, Sequence
from typing import Any

from moorings_core.ports.parameters import Check
from moorings_core.suggestions import nearest
from moorings_core.values.quantity import to_int

TRUE_OR_FALSE, AMOUNT, PATH, RANGES = "true or false", "amount such as 2Gi", "path", "list of ranges"


def flag(value: Any) -> str:
    """Take true and false; 1, 0 and "true" mean the same to every backend, and "false" in quotes does not."""
    if isinstance(value, bool | int) or value is None or str(value).lower() == "true":
        return ""
    return f"expected true or false, got {value!r}{': leave out the quotes' if str(value).lower() == 'false' else ''}"


def word_flag(value: Any) -> str:
    """Take true and false, in quotes too."""
    return "" if value is None or str(value).lower() in ("true", "false") else f"expected true or false, got {value!r}"


def whole(low: int, high: int) -> Check:
    """Return a check for whole numbers."""

    def check(value: Any) -> str:
        right = not isinstance(value, bool) and str(value).strip().isdecimal() and low <= int(value) <= high
        return "" if right else f"expected a whole number from {low} to {high}, got {value!r}"

    return check


def amount(low: int = 0) -> Check:
    """Return a check for amounts of bytes that are 0 or at least `low`."""

    def check(value: Any) -> str:
        try:
            given = to_int(str(value))
        except ValueError:
            return f"expected an amount such as 2Gi, got {value!r}"
        if given and given < low:
            unit = "Mi" if str(value).isdecimal() and given << 20 >= low else "Gi"
            hint = f"; did you mean {value}{unit}?" if str(value).isdecimal() else ""
            return f"expected at least {low >> 20}Mi, got {value!r}, which is {given} bytes{hint}"
        return ""

    return check


def one_of(*allowed: str) -> Check:
    """Return a check for one of some words."""

    def check(value: Any) -> str:
        if value in allowed:
            return ""
        near = nearest(str(value), allowed)
        return f"expected one of {', '.join(filter(None, allowed))}, got {value!r}" + (f"; did you mean {near!r}?" if near else "")

    return check


def text(value: Any) -> str:
    """Take any text; numbers are read as text."""
    return "expected a text" if isinstance(value, Mapping | list) else ""


def secret_name(value: Any) -> str:
    """Take NAMESPACE/NAME; either may have templates of CSI's secret references, such as ${pvc.namespace}."""
    literal = re.sub(r"\$\{[^${}]+\}", "x", str(value))
    is_valid = re.fullmatch(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?", literal)
    return "" if is_valid else "expected NAMESPACE/NAME of a Secret, such as kube-system/storage"  # the value may be the key itself


def mapping(value: Any) -> str:
    """Take a mapping."""
    return "" if value is None or isinstance(value, Mapping) else f"expected a mapping, got {value!r}"


def texts(value: Any) -> str:
    """Take a list that is not empty."""
    return "" if isinstance(value, list) and value else f"expected a list such as [PROGRAM, ARGUMENT], got {value!r}"


def ranges(value: Any) -> str:
    """Take a list of address ranges."""
    if value is None:
        return ""
    if not isinstance(value, list):
        return f"expected a list of ranges such as [192.0.2.0/24], got {value!r}"
    for each in value:
        try:
            ipaddress.ip_network(str(each))
        except ValueError as error:
            return f"expected a list of ranges such as [192.0.2.0/24]: {error}"
    return ""


def lacking(programs: Mapping[str, str]) -> Sequence[str]:
    """Return a sentence for each program that is not installed. programs: Debian's package of each."""
    return [f"{name} is not installed (apt-get install {package})" for name, package in programs.items() if not shutil.which(name)]
