"""Runs the trials on a host: `python -m moorings_core.clusters.trials TRIAL...`. The exit code is 1, with the reason, if one fails."""

import sys

from moorings_core.base import programs
from moorings_core.kernel import cgroup_tree

from . import container, rules


def problem(trials: list[str]) -> str:
    """Return why this host can't be a node, or "". containerd's default runtime is runc; with another one, no container is tried."""
    runc = programs.find("runc")
    return cgroup_tree.local_problem() or rules.problem(trials) or (container.problem(runc) if runc else "")


if __name__ == "__main__":
    sys.exit(problem(sys.argv[1:]) or None)
