"""The plugin's arguments in a profile. Source: DynamicResourcesArgs of kubescheduler.config.k8s.io/v1, and its defaults."""

import math
from typing import NamedTuple

from moorings_core.kubernetes.scheduler.profiles.profile import Profile

NAME = "DynamicResources"
FILTER_TIMEOUT = 10.0
BINDING_TIMEOUT = 600.0


class Arguments(NamedTuple):
    """In seconds: how long one attempt may search for devices, and how long a pod waits for their binding conditions."""

    filter_timeout: float
    binding_timeout: float


def arguments_of(profile: Profile) -> Arguments:
    """Return the arguments; a filterTimeout of zero means none."""
    given = profile.arguments.get(NAME, {})
    return Arguments(given.get("filterTimeout", FILTER_TIMEOUT) or math.inf, given.get("bindingTimeout", BINDING_TIMEOUT))
