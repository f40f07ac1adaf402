"""Types of the node table's columns: numpy arrays with one position per node."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

Integers = NDArray[np.int64]
Booleans = NDArray[np.bool_]
Selection = Integers | slice
"""Some positions, or ALL"""
ALL = slice(None)
Rejections = Mapping[str, Booleans]
"""Rejected nodes by reason"""
