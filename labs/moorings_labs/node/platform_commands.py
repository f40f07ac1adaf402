"""Prepares a command for one of the machines of a lab's platform."""

import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from moorings_cloud.allow_from import REHEARSAL
from moorings_core.base.component_helpers.probe_pods import LAB_IMAGE
from moorings_labs.node import platform_environment, seed
from moorings_labs.node.node_files import NodePlan
from moorings_labs.platform_record import CLIENT

HOME = "/root"


def prepare_command(plan: NodePlan, words: Sequence[str], given: Mapping[str, str]) -> tuple[list[str], dict[str, str]]:
    """Return the command to run on a platform's machine, and its environment, which lacks the caller's credentials.

    On the client it finds moorings and kubectl, and starts in the caller's directory.
    """
    environment = platform_environment.inherited(given) | (plan.environment or {})
    if plan.is_bare:
        environment["HOME"] = HOME
    if plan.node.name != CLIENT:
        return ["env", f"PATH={seed.PATH}", *words] if plan.is_bare else list(words), environment
    path = os.pathsep.join((str(Path(sys.executable).parent), environment["PATH"], seed.PATH))
    variables = [f"PATH={path}", f"MOORINGS_CHECK_IMAGE={LAB_IMAGE}", f"{REHEARSAL}=1"]
    return ["env", *variables, "sh", "-c", 'cd "$0" 2>/dev/null || cd; exec "$@"', os.getcwd(), *words], environment
