"""The profiles of a scheduler without a KubeSchedulerConfiguration."""

from collections.abc import Sequence

from .packing import PACKING
from .profile import DEFAULT_PROFILE, Profile

BUILT_IN: Sequence[Profile] = (DEFAULT_PROFILE, PACKING)
