"""Each step is judged as a cell of the fault matrix: no request to a Service fails, no write is lost, no container restarts."""

from __future__ import annotations

import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from moorings_labs.cluster import Cluster
from tests.faults.audit import NODES
from tests.faults.trial import Trials
from tests.faults.workloads import CLUSTER

from . import release
from .linked_lab import lab_of_release, restart

SERVER_FIRST, AGENTS_FIRST = ("server", *NODES), (*NODES, "server")


def main() -> None:
    """Print a line for each step; the first that fails ends the run."""
    old, new = release.install(), Path(sys.prefix)
    text = CLUSTER.replace("profile: fast", "profile: default")  # as on hosts: a restart is not the loss of a node
    with tempfile.TemporaryDirectory() as directory, lab_of_release(Path(directory), text) as lab:
        trials = Trials(lab, rate=200)
        for environment, order in ((new, SERVER_FIRST), (old, SERVER_FIRST), (new, AGENTS_FIRST), (old, AGENTS_FIRST)):
            outcome = trials.withstand(partial(_change, lab, Path(directory), environment, order))
            print(f"{'upgrade' if environment == new else 'downgrade'}, {order[0]} first: {outcome}", flush=True)


def _change(lab: Cluster, directory: Path, environment: Path, order: tuple[str, ...], submit_more: Callable[[], None]) -> None:
    """Restart the programs in another environment; workloads are submitted, and have to start, while the versions are mixed."""
    for node in order[:2]:
        restart(lab, directory, node, environment)
    submit_more()
    lab.wait_for("pods start in mixed versions", lambda: "during-mounter" in _running(lab), 90)
    for node in order[2:]:
        restart(lab, directory, node, environment)


def _running(lab: Cluster) -> str:
    return lab.kubectl("get", "pods", "--all-namespaces", "--field-selector=status.phase=Running", "-o", "name").stdout


if __name__ == "__main__":
    main()
