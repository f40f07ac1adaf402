"""Value checks for backends' parameters, as lenient as the backends themselves: a number or an amount may be quoted.

Backends run these checks as they start, so they must go on accepting what clusters have stored. Stricter rules belong to the shapes.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Mapping
from typing import Any

from moorings_core.base.suggestions import nearest
from moorings_core.base.values.quantity import to_int
from moorings_core.ports.parameters import Check, Parameter
from moorings_core.ports.shapes import Anything, Flag, ListOf, Record, Shape, Size, Text, Whole, Words

TRUE_OR_FALSE = "true or false"
AMOUNT = "amount such as 2Gi"
PATH = "path"
RANGES = "list of ranges"
TEXT = Text(converts=(int, float))
"""What a backend reads with `str`"""
CLASS_TEXT = Text(converts=(int, float, bool))
"""What may become a parameter of a StorageClass"""
TEXTS = ListOf(TEXT)
LABELS = Record(others=Text())
_SHAPE = "shape"


def shaped(shape: Shape) -> Callable[[Check], Check]:
    """Return a decorator for a check, which gives a shape to every parameter that has this check."""

    def decorate(check: Check) -> Check:
        setattr(check, _SHAPE, shape)
        return check

    return decorate


def shape_of(parameter: Parameter) -> Shape:
    """Return a parameter's own shape, or else that of its check."""
    of_check: Shape = getattr(parameter.check, _SHAPE, Anything())
    return parameter.shape or of_check


@shaped(Flag())
def flag(value: Any) -> str:
    """Take true and false; 1, 0 and "true" mean the same to every backend, and "false" in quotes does not."""
    if isinstance(value, bool | int) or value is None or str(value).lower() == "true":
        return ""
    return f"expected true or false, got {value!r}{': leave out the quotes' if str(value).lower() == 'false' else ''}"


@shaped(Flag(reads_text=True))
def word_flag(value: Any) -> str:
    """Take true and false, in quotes too."""
    return "" if value is None or str(value).lower() in ("true", "false") else f"expected true or false, got {value!r}"


def whole(low: int, high: int) -> Check:
    """Return a check for whole numbers."""

    @shaped(Whole(low, high))
    def check(value: Any) -> str:
        right = not isinstance(value, bool) and str(value).strip().isdecimal() and low <= int(value) <= high
        return "" if right else f"expected a whole number from {low} to {high}, got {value!r}"

    return check


def amount(low: int = 0) -> Check:
    """Return a check for amounts of bytes that are 0 or at least `low`."""

    @shaped(Size())
    def check(value: Any) -> str:
        try:
            given = to_int(str(value))
        except ValueError:
            return f"expected an amount such as 2Gi, got {value!r}"
        if given and given < low:
            unit = "Mi" if str(value).isdecimal() and given << 20 >= low else "Gi"
            hint = f"; did you mean {value}{unit}?" if str(value).isdecimal() else ""
            if str(value).endswith("m"):
                return f"expected at least {low >> 20}Mi, got {value!r}, in which m means thousandths; did you mean {value[:-1]}Mi?"
            return f"expected at least {low >> 20}Mi, got {value!r}, which is {given} bytes{hint}"
        return ""

    return check


def one_of(*allowed: str) -> Check:
    """Return a check for one of some words."""

    @shaped(Words(allowed))
    def check(value: Any) -> str:
        if value in allowed:
            return ""
        near = nearest(str(value), allowed)
        return f"expected one of {', '.join(filter(None, allowed))}, got {value!r}" + (f"; did you mean {near!r}?" if near else "")

    return check


@shaped(CLASS_TEXT)
def text(value: Any) -> str:
    """Take any text; numbers are read as text."""
    return "expected a text" if isinstance(value, Mapping | list) else ""


@shaped(TEXT)
def secret_name(value: Any) -> str:
    """Take NAMESPACE/NAME; either may have templates of CSI's secret references, such as ${pvc.namespace}."""
    literal = re.sub(r"\$\{[^${}]+\}", "x", str(value))
    is_valid = re.fullmatch(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?", literal)
    return "" if is_valid else "expected NAMESPACE/NAME of a Secret, such as kube-system/storage"  # the value may be the key itself


@shaped(Record(others=Anything()))
def mapping(value: Any) -> str:
    """Take a mapping."""
    return "" if value is None or isinstance(value, Mapping) else f"expected a mapping, got {value!r}"


@shaped(TEXTS)
def texts(value: Any) -> str:
    """Take a list that is not empty."""
    return "" if isinstance(value, list) and value else f"expected a list such as [PROGRAM, ARGUMENT], got {value!r}"


@shaped(TEXTS)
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
