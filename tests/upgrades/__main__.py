"""`python -m tests.upgrades` upgrades a lab of the last release under load, once in each order.

Each upgrade is judged as a cell of the fault matrix: no request to a Service fails, no write is lost, no container restarts.
"""

from __future__ import annotations

import sys
import tempfile
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from moorings_labs.cluster import Cluster
from tests.e2e.lab import places
from tests.faults.audit import NODES
from tests.faults.trial import Trials
from tests.faults.workloads import CLUSTER
from tests.interface.releases import LAST

from . import clients
from .linked_lab import lab_of_release, restart, runs_from

SERVER_FIRST = ("server", *NODES)
AGENTS_FIRST = (*NODES, "server")
NEW = Path(sys.prefix)
FIXED_RATE = 10
"""Requests a second that do not wait for earlier ones; `clients` says why there are so few"""
Upgrade = Callable[[Cluster, Path, Callable[[], None]], None]
"""It gets the lab, the directory with the link to its environment, and a function that submits workloads"""


def main() -> None:
    """Print a line for each upgrade; the first that fails ends the run."""
    upgrades: dict[str, Upgrade] = {
        "server first": partial(_restart_in_order, SERVER_FIRST),
        "agents first": partial(_restart_in_order, AGENTS_FIRST),
        "by `moorings up`": _up,
    }
    for title, upgrade in upgrades.items():
        print(f"upgrade from {LAST.version}, {title}: {_try_upgrade(upgrade)}", flush=True)


def _try_upgrade(upgrade: Upgrade) -> str:
    text = CLUSTER.replace("profile: fast", "profile: default")  # as on hosts: a restart is not the loss of a node
    with tempfile.TemporaryDirectory() as directory, lab_of_release(Path(directory), text) as lab:
        trials = Trials(lab, rate=FIXED_RATE)
        lab.wait_for("the clients' node serves the Service", partial(clients.is_served, *_way_to_service(lab)))
        return _judge(lab, trials, partial(upgrade, lab, Path(directory)))


def _way_to_service(lab: Cluster) -> tuple[str, str]:
    """Return the clients' network namespace, and the address that they ask."""
    return places.node(lab, "node-3").netns, lab.get("service", "standing")["spec"]["clusterIP"]


def _judge(lab: Cluster, trials: Trials, step: Callable[[Callable[[], None]], None]) -> str:
    with clients.asking(*_way_to_service(lab)) as results:
        outcome = trials.withstand(step)
    assert results.keys() == {clients.ANSWERED}, f"requests failed: {dict(results)}"
    return str(replace(outcome, requests=outcome.requests + results[clients.ANSWERED]))


def _restart_in_order(order: tuple[str, ...], lab: Cluster, directory: Path, submit_more: Callable[[], None]) -> None:
    """Restart the programs with the working tree; workloads are submitted, and have to start, while the versions are mixed."""
    for node in order[:2]:
        restart(lab, directory, node, NEW)
    submit_more()
    lab.wait_for("pods start in mixed versions", lambda: "during-mounter" in _running(lab), 90)
    for node in order[2:]:
        restart(lab, directory, node, NEW)


def _up(lab: Cluster, directory: Path, submit_more: Callable[[], None]) -> None:
    submit_more()
    lab.moorings("up", "--no-merge", timeout=300)
    assert [node for node in SERVER_FIRST if not runs_from(lab, node, NEW)] == []


def _running(lab: Cluster) -> str:
    return lab.kubectl("get", "pods", "--all-namespaces", "--field-selector=status.phase=Running", "-o", "name").stdout


if __name__ == "__main__":
    main()
