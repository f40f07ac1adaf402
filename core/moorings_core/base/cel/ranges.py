"""Size and cost estimates as (minimum, maximum); numbers end at 2**64 - 1, which means unbounded.

Source: cel-go checker/cost.go (SizeEstimate, CostEstimate), common/cost.go.
"""

from __future__ import annotations

import math
from typing import NamedTuple

ENDLESS = 2**64 - 1
# Costs of reading a variable or field, and of creating a list, a map, a message; literals are free
SELECT = 1
LIST = 10
MAP = 30
MESSAGE = 40

# Cost of traversing one character of a text, and the factor of each character of a regular expression
TRAVERSAL = 0.1
PATTERN = 0.25


class Range(NamedTuple):
    """An estimated size (elements, characters or bytes) or cost: minimum and maximum."""

    least: int = 0
    most: int = 0

    def plus(self, other: Range) -> Range:
        """Return the sum."""
        return Range(min(self.least + other.least, ENDLESS), min(self.most + other.most, ENDLESS))

    def times(self, other: Range) -> Range:
        """Return the product."""
        return Range(min(self.least * other.least, ENDLESS), min(self.most * other.most, ENDLESS))

    def by(self, factor: float) -> Range:
        """Return the product with a factor, rounded up."""
        return Range(_scaled(self.least, factor), _scaled(self.most, factor))

    def union(self, other: Range) -> Range:
        """Return the range that holds both."""
        return Range(min(self.least, other.least), max(self.most, other.most))


UNKNOWN = Range(0, ENDLESS)
NOTHING = Range(ENDLESS, 0)
"""What a union starts with"""


def fixed(number: int) -> Range:
    """Return the range of one number."""
    return Range(number, number)


def _scaled(number: int, factor: float) -> int:
    scaled = math.ceil(float(number) * factor)
    return ENDLESS if scaled >= 2**64 else scaled
